package check

import "testing"

func TestSampleSizesFollowFromTheBound(t *testing.T) {
	if n := TrialsUntil(0.5); n != 30 { // 2^-30 < 1e-9 < 2^-29
		t.Errorf("TrialsUntil(0.5) = %d", n)
	}
	if n := TrialsUntil(1); n != 1 {
		t.Errorf("TrialsUntil(1) = %d", n)
	}
	if n := OrderedBy(); n != 13 { // 1/13! < 1e-9 < 1/12!
		t.Errorf("OrderedBy() = %d", n)
	}
}
