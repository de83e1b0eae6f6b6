package kindcluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"sigs.k8s.io/kind/pkg/cluster/nodes"
)

const undoRecordSuffix = ".undo"

// undoRecord says how to undo a temporary change to an existing cluster. If the run that made the change is killed, the next run or
// `conformance cleanup` finds the record. A cluster that the run created needs none, because it is deleted.
type undoRecord struct {
	Cluster   string            `json:"cluster"`
	Scripts   map[string]string `json:"scripts"`             // by node name
	Container string            `json:"container,omitempty"` // a container to remove
}

// recordUndo saves the record of the named change. The caller runs forget after it has undone the change itself.
func (k *Kind) recordUndo(change, container string, all []nodes.Node, script func(i int) string) (forget func(), err error) {
	if k.undoDir == "" {
		return func() {}, nil
	}
	record := undoRecord{Cluster: k.name, Container: container, Scripts: map[string]string{}}
	for i, n := range all {
		record.Scripts[n.String()] = script(i)
	}
	file := filepath.Join(k.undoDir, k.name+"."+change+undoRecordSuffix)
	text, err := json.Marshal(record)
	if err == nil {
		err = os.WriteFile(file, text, 0o600)
	}
	return func() { _ = os.Remove(file) }, err // undoing a change twice is harmless
}

// undoPendingChanges passes each record in dir to undo, and removes it if that succeeds. It leaves a cluster alone while
// another run is testing it, because that run has made the same changes and still needs them.
func undoPendingChanges(dir string, undo func(context.Context, *undoRecord) error) error {
	files, err := filepath.Glob(filepath.Join(dir, "*"+undoRecordSuffix))
	errs := []error{err}
	for _, file := range files {
		errs = append(errs, undoFromFile(file, undo))
	}
	return errors.Join(errs...)
}

func undoFromFile(file string, undo func(context.Context, *undoRecord) error) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	var record undoRecord
	if err := json.Unmarshal(text, &record); err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), externalClientTimeout)
	defer cancel()
	unlock, err := TakeTurn(ctx, record.Cluster, cancel)
	if err != nil {
		return fmt.Errorf("cluster %s: another run is testing it; try again after that run", record.Cluster)
	}
	defer unlock()
	if err := undo(ctx, &record); err != nil {
		return fmt.Errorf("cluster %s: %w", record.Cluster, err)
	}
	return os.Remove(file)
}

// undoOnKind runs the record's scripts on the nodes that still exist, and removes its container.
func undoOnKind(ctx context.Context, record *undoRecord) error {
	k := NewKind(record.Cluster, "")
	existing, err := k.listClusters()
	if err != nil || !slices.Contains(existing, record.Cluster) {
		return err // kind deletes the container with the cluster
	}
	if record.Container != "" {
		if _, err := k.engine.Run(ctx, "rm", "--force", "--volumes", record.Container); err != nil {
			return err
		}
	}
	all, err := k.nodes()
	if err != nil {
		return err
	}
	_, err = runOnNodes(ctx, all, func(i int) string { return record.Scripts[all[i].String()] })
	return err
}
