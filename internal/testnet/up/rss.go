package up

import (
	"fmt"
	"os"
)

// residentBytes is the resident memory of processes, as far as this system tells: 0 where there is no /proc.
func residentBytes(pids ...int) (sum uint64) {
	for _, pid := range pids {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
		if err != nil {
			continue
		}
		var size, resident uint64
		if _, err := fmt.Sscan(string(text), &size, &resident); err == nil {
			sum += resident * uint64(os.Getpagesize())
		}
	}
	return sum
}
