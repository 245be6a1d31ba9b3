package seam

// ResourceEffect is what a step did to a resource of a scope. It only makes steps conflict in a world
// that explores, and has no other effect on a run.
type ResourceEffect struct {
	ID     uint32 // 0 for none
	Action ResourceAction
}

// ResourceAction is the kind of a [ResourceEffect].
type ResourceAction uint8

// The actions on a resource.
const (
	ResourceUsed     ResourceAction = iota // its value is read
	ResourceReleased                       // it is released early
	ResourceMoved                          // it gets another owner
	ResourceClosed                         // its scope closes it
	ResourceAwaits                         // its scope will not close it before the running task has ended
)
