package cli

// outputFDs is empty, because pipeClosed ignores its arguments on Windows.
var outputFDs []int

// pipeClosed always reports true, because it does not inspect pipes on Windows.
func pipeClosed(...int) bool { return true }
