// Package yamlcache caches the decoding of the embedded YAML files, which dominates startup time, for tests that start the program many times.
package yamlcache

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"sigs.k8s.io/yaml"
)

// Dir is the cache directory. Only processes of the same binary may share it. Caching is off while Dir is empty; only a TestMain sets it.
var Dir string

// UnmarshalStrict is like the function of that name in sigs.k8s.io/yaml, but caches the result if Dir is set.
func UnmarshalStrict(data []byte, into any) error {
	if Dir == "" {
		return yaml.UnmarshalStrict(data, into)
	}
	path := filepath.Join(Dir, fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%T\n%s", into, data))))
	if cached, err := os.ReadFile(path); err == nil && json.Unmarshal(cached, into) == nil { // ignore a half-written cache file, which is invalid JSON
		return nil
	}
	if err := yaml.UnmarshalStrict(data, into); err != nil {
		return err
	}
	if decoded, err := json.Marshal(into); err == nil {
		_ = os.WriteFile(path, decoded, 0o600) // if this fails, the next process just decodes the YAML again
	}
	return nil
}
