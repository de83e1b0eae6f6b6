package memory

import "testing"

func TestLinuxTellsTheAvailableMemory(t *testing.T) {
	if n, ok := Available(); !ok || n < 1<<20 {
		t.Errorf("%d bytes, %t", n, ok)
	}
}
