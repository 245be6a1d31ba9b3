// Package durable writes files and makes directories so that a power loss keeps them.
//
// A file gets its name only when it is whole and on disk, and the name is on disk when the call returns.
// After an error or a crash, the name holds the earlier content or all of the new one. A crash may leave a
// temporary file beside it.
//
// Some directories cannot be synced, so a power loss there can lose a new name. [Create], [Replace] and
// [Update] report that, except on Windows. The other functions do not.
package durable
