package tracing

import (
	"fmt"
	"math"
	"os"
	"strconv"
	"time"

	sdk "go.opentelemetry.io/otel/sdk/trace"
)

const (
	queuedMax         = 8192
	exportEveryMillis = 250

	// sizeMax bounds the sizes that variables can set. The SDK allocates the whole queue at once.
	sizeMax = 1 << 24
)

// batching returns the options that replace the SDK's own reading of three variables. It would panic at a
// negative or huge size, drop spans at a size of zero, and spin at a delay that is not positive.
func batching(warn func(error)) []sdk.BatchSpanProcessorOption {
	delay := numberFromEnv("OTEL_BSP_SCHEDULE_DELAY", exportEveryMillis, math.MaxInt32, warn)
	queue := numberFromEnv("OTEL_BSP_MAX_QUEUE_SIZE", queuedMax, sizeMax, warn)
	batch := numberFromEnv("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", sdk.DefaultMaxExportBatchSize, sizeMax, warn)
	return []sdk.BatchSpanProcessorOption{
		sdk.WithBatchTimeout(time.Duration(delay) * time.Millisecond),
		sdk.WithMaxQueueSize(queue),
		sdk.WithMaxExportBatchSize(min(batch, queue)), // as OpenTelemetry specifies
	}
}

// numberFromEnv returns a variable's value, or fallback if it is empty or unusable.
func numberFromEnv(name string, fallback, limit int, warn func(error)) int {
	text := os.Getenv(name)
	if text == "" {
		return fallback
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 || n > limit {
		warn(fmt.Errorf("%s is %.40q, want a number from 1 to %d; using %d", name, text, limit, fallback))
		return fallback
	}
	return n
}
