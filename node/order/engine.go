package order

//lint:file-ignore SA1019 this package implements the deprecated node.Order

import (
	"context"
	"slices"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
)

func (c Config) hosted() hosted.Config { return hosted.Config(c) }

// engineOrder is an engine as a node.Order.
type engineOrder struct{ engine *node.Engine }

func asOrder(e *node.Engine) node.Order { return engineOrder{e} }

func (o engineOrder) Engine() *node.Engine       { return o.engine }
func (o engineOrder) Name() string               { return o.engine.Name }
func (o engineOrder) Sessions() []node.Session   { return slices.Clone(o.engine.Sessions) }
func (o engineOrder) MemberKey() sign.PrivateKey { return o.engine.Key }

func (o engineOrder) Run(ctx context.Context, c node.Chain) error {
	return o.engine.Run(ctx, node.TreeOf(c))
}
