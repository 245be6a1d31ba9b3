// Package traffic tests what whole nodes send each other: the copies and announcements of a
// transaction, and the messages of an idle network. It holds only tests, which run in the simulator.
// With -v they print their figures, and with -long they cover more protocols and validators.
package traffic
