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

// scratchCategory is the name under which package scratch tracks the temporary directories that hold cluster files.
const scratchCategory = "kind"

const configSuffix = ".yaml"

func init() { scratch.OnSweep(scratchCategory, deleteLeftoverClusters) }

// NewFolder creates a directory for cluster files. If this process is killed, the next run deletes the clusters that have files in it.
func NewFolder() (*scratch.Folder, error) { return scratch.New(scratchCategory) }

// deleteLeftoverClusters deletes the clusters that have files in dir, a directory from NewFolder. Of a reused cluster, it only undoes the run's changes.
func deleteLeftoverClusters(dir string) error {
	return errors.Join(runPendingTeardowns(dir), deleteKindClusters(dir), undoPendingChanges(dir, undoOnKind))
}

// Commands returns the names of the clusters in dir, a directory from NewFolder, whose teardown command has not succeeded yet.
func Commands(dir string) ([]string, error) { return namesOfFiles(dir, teardownRecordSuffix) }

// runPendingTeardowns runs the teardown command of each cluster that has a teardownRecord in dir.
func runPendingTeardowns(dir string) error {
	names, err := Commands(dir)
	errs := []error{err}
	for _, name := range names {
		fmt.Fprintf(os.Stderr, "a killed run may have left cluster %s behind; running its teardown command\n", name)
		if err := tearDown(dir, name); err != nil {
			errs = append(errs, fmt.Errorf("cluster %s: %w", name, err))
		}
	}
	return errors.Join(errs...)
}

func tearDown(dir, name string) error {
	text, err := os.ReadFile(filepath.Join(dir, name+teardownRecordSuffix))
	if err != nil {
		return err
	}
	var l teardownRecord
	if err := json.Unmarshal(text, &l); err != nil {
		return fmt.Errorf("%s: %w", name+teardownRecordSuffix, err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), teardownTimeout)
	defer cancel()
	c := &Command{Name: l.Name, ServiceCIDR: l.ServiceCIDR, Teardown: l.Teardown, Folder: dir, createStarted: true, dir: l.Folder}
	return c.Destroy(ctx)
}

// Remaining returns the names of the clusters that have files in dir, a directory from NewFolder, and still exist.
func Remaining(dir string) ([]string, error) {
	names, err := Commands(dir)
	made, failed := namesOfFiles(dir, configSuffix)
	if err = errors.Join(err, failed); err != nil || len(made) == 0 {
		return names, err
	}
	existing, err := NewKind("", "").listClusters()
	for _, name := range made {
		if slices.Contains(existing, name) {
			names = append(names, name)
		}
	}
	return names, err
}

func deleteKindClusters(dir string) error {
	names, err := namesOfFiles(dir, configSuffix)
	if err != nil || len(names) == 0 {
		return err
	}
	existing, err := NewKind("", "").listClusters()
	if err != nil {
		return fmt.Errorf("clusters %s: %w", strings.Join(names, ", "), err)
	}
	var errs []error
	for _, name := range names {
		if !slices.Contains(existing, name) {
			continue
		}
		ctx, cancel := context.WithTimeout(context.Background(), destroyTimeout)
		if err := NewKind(name, kubeconfigPath(dir, name)).Destroy(ctx); err != nil {
			errs = append(errs, fmt.Errorf("cluster %s: %w", name, err))
		}
		cancel()
	}
	return errors.Join(errs...)
}

// namesOfFiles returns the clusters that have a file with the suffix in dir. A reused cluster has no configuration file.
func namesOfFiles(dir, suffix string) (names []string, err error) {
	files, err := filepath.Glob(filepath.Join(dir, "*"+suffix))
	for _, f := range files {
		names = append(names, strings.TrimSuffix(filepath.Base(f), suffix))
	}
	return names, err
}
