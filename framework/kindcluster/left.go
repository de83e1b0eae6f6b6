package kindcluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/util/scratch"
)

// scratchKind is the kind of scratch directory that holds the clusters' configuration files.
const scratchKind = "kind"

const configSuffix = ".yaml"

func init() { scratch.OnSweep(scratchKind, deleteLeft) }

// NewFolder creates a directory for cluster files. If this process is killed, the next one deletes the clusters that have files there.
func NewFolder() (*scratch.Folder, error) { return scratch.New(scratchKind) }

// deleteLeft deletes the clusters that have files in a directory of NewFolder.
func deleteLeft(folder string) error {
	return errors.Join(tearDownLeft(folder), deleteKind(folder))
}

// Commands returns the names of the clusters in a directory of NewFolder whose teardown command has not succeeded yet.
func Commands(folder string) (names []string, err error) {
	records, err := filepath.Glob(filepath.Join(folder, "*"+recordSuffix))
	for _, r := range records {
		names = append(names, strings.TrimSuffix(filepath.Base(r), recordSuffix))
	}
	return names, err
}

// tearDownLeft calls the teardown commands of the clusters that were made by commands.
func tearDownLeft(folder string) error {
	names, err := Commands(folder)
	errs := []error{err}
	for _, name := range names {
		fmt.Fprintf(os.Stderr, "a killed run may have left cluster %s behind; running its teardown command\n", name)
		if err := tearDown(folder, name); err != nil {
			errs = append(errs, fmt.Errorf("cluster %s: %w", name, err))
		}
	}
	return errors.Join(errs...)
}

func tearDown(folder, name string) error {
	text, err := os.ReadFile(filepath.Join(folder, name+recordSuffix))
	if err != nil {
		return err
	}
	var l teardownRecord
	if err := json.Unmarshal(text, &l); err != nil {
		return fmt.Errorf("%s: %w", name+recordSuffix, err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), teardownWithin)
	defer cancel()
	c := &Command{Name: l.Name, ServiceCIDR: l.ServiceCIDR, Teardown: l.Teardown, Folder: folder, begun: true, dir: l.Folder}
	return c.Destroy(ctx)
}

// Remaining returns the names of the clusters that have files in a directory of NewFolder and still exist.
func Remaining(folder string) ([]string, error) {
	names, err := Commands(folder)
	made, failed := createdIn(folder)
	if err = errors.Join(err, failed); err != nil || len(made) == 0 {
		return names, err
	}
	existing, err := NewKind("", "").clusters()
	for _, name := range made {
		if slices.Contains(existing, name) {
			names = append(names, name)
		}
	}
	return names, err
}

// deleteKind deletes the kind clusters that have a configuration file in folder.
func deleteKind(folder string) error {
	names, err := createdIn(folder)
	if err != nil || len(names) == 0 {
		return err
	}
	existing, err := NewKind("", "").clusters()
	if err != nil {
		return fmt.Errorf("clusters %s: %w", strings.Join(names, ", "), err)
	}
	var errs []error
	for _, name := range names {
		if !slices.Contains(existing, name) {
			continue
		}
		ctx, cancel := context.WithTimeout(context.Background(), destroyWithin)
		if err := NewKind(name, kubeconfigPath(folder, name)).Destroy(ctx); err != nil {
			errs = append(errs, fmt.Errorf("cluster %s: %w", name, err))
		}
		cancel()
	}
	return errors.Join(errs...)
}

// createdIn returns the names of the kind clusters that have a configuration file in folder. A reused cluster has none.
func createdIn(folder string) (names []string, err error) {
	files, err := filepath.Glob(filepath.Join(folder, "*"+configSuffix))
	for _, f := range files {
		names = append(names, strings.TrimSuffix(filepath.Base(f), configSuffix))
	}
	return names, err
}
