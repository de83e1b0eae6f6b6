package scratch

import "os"

// OwnedByUser reports whether a file belongs to the current user. On Windows it always returns true, because each user has a
// private temporary directory.
func OwnedByUser(os.FileInfo) bool { return true }
