package seam

import "context"

func From(ctx context.Context) any { return nil }
