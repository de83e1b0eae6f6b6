package cli

// output is empty, because pipeClosed ignores its arguments on Windows.
var output []int

// pipeClosed assumes that the reader of the program's output has gone.
func pipeClosed(...int) bool { return true }
