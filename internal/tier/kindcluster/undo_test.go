package kindcluster

import (
	"context"
	"errors"
	"reflect"
	"testing"

	"sigs.k8s.io/kind/pkg/cluster/nodes"
)

func TestTheChangesOfAKilledRunAreUndoneOnce(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	k := &Kind{name: "mine", undoDir: t.TempDir()}
	all := []nodes.Node{namedNode{name: "a"}, namedNode{name: "b"}}
	script := func(i int) string { return "undo " + all[i].String() }
	forget, err := k.recordUndo("fence", "", all, script)
	if err != nil {
		t.Fatal(err)
	}
	forget() // the run removed its fence, and was killed before it removed the external client
	if _, err := k.recordUndo("outside", "client", all, script); err != nil {
		t.Fatal(err)
	}
	var undone []undoRecord
	undo := func(_ context.Context, r *undoRecord) error {
		undone = append(undone, *r)
		return nil
	}

	unlock, err := TakeTurn(t.Context(), "mine", func() {})
	if err != nil {
		t.Fatal(err)
	}
	if err := undoPendingChanges(k.undoDir, undo); err == nil || len(undone) > 0 {
		t.Errorf("while another run tests the cluster: undid %v, error %v; want nothing undone, and an error", undone, err)
	}
	unlock()

	stopped := errors.New("the engine is not running")
	if err := undoPendingChanges(k.undoDir, func(context.Context, *undoRecord) error { return stopped }); !errors.Is(err, stopped) {
		t.Errorf("got error %v, want %v", err, stopped)
	}
	for range 2 {
		if err := undoPendingChanges(k.undoDir, undo); err != nil {
			t.Error(err)
		}
	}
	want := []undoRecord{{Cluster: "mine", Container: "client", Scripts: map[string]string{"a": "undo a", "b": "undo b"}}}
	if !reflect.DeepEqual(undone, want) {
		t.Errorf("undid %v, want %v", undone, want)
	}
}
