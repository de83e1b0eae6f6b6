package publications

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"strings"
	"sync"

	"github.com/service-conformance/conformance/fixtures"
)

// Digest is the SHA-256 digest of the embedded catalogue, "sha256:…". It covers the check titles, and the name and content of each file that
// is not a translation. Binaries with the same digest have the same requirements and checks. Safe for concurrent use.
var Digest = sync.OnceValue(func() string {
	names, err := fs.Glob(fixtures.Files, "spec/*.yaml")
	h := sha256.New()
	for _, name := range names {
		if strings.Count(name, ".") > 1 { // a translation, such as proxy-ports.ja.yaml
			continue
		}
		data, readErr := fs.ReadFile(fixtures.Files, name)
		if err == nil {
			err = readErr
		}
		fmt.Fprintf(h, "%s %d\n", name, len(data))
		h.Write(data)
	}
	fmt.Fprintf(h, "checks %d\n", len(fixtures.Read("checknames.yaml")))
	h.Write(fixtures.Read("checknames.yaml"))
	if err != nil {
		panic(fmt.Sprintf("embedded specification: %v", err))
	}
	return fmt.Sprintf("sha256:%x", h.Sum(nil))
})
