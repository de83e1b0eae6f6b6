//go:build !linux

package outside

import "errors"

// Apply fails, because it needs Linux policy routing.
func (*Plan) Apply() (undo func() error, err error) {
	return nil, errors.New("the external client runs only on Linux; the run that uses it can be on any system")
}
