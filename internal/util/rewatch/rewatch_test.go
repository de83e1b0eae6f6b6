package rewatch

import (
	"context"
	"errors"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
)

func TestResumesFromTheLastEventAndHidesNone(t *testing.T) {
	for _, c := range []struct{ from, streams, opened, events, err string }{
		{"1", "2 3||4", "1,3,3,4", "2 3 4", "down"},
		{"", "2|2 1", ",2,1", "2 2 1", "down"},
		{"1", "2 reset|3", "1,2,3", "2 3", "down"},
		{"1", "2|expired", "1,2", "2", "too old"},
		{"1", "expired", "1,1", "ERROR", "down"},
		{"", "|2", "", "", "no resourceVersion"},
	} {
		var opened, events []string
		streams := strings.Split(c.streams, "|")
		w, err := Start(t.Context(), func(_ context.Context, o metav1.ListOptions) (watch.Interface, error) {
			opened = append(opened, o.ResourceVersion)
			if len(opened) > len(streams) {
				return nil, errors.New("down")
			}
			return fakeWatch(streams[len(opened)-1]), nil
		}, metav1.ListOptions{ResourceVersion: c.from})
		if err != nil {
			t.Fatal(err)
		}
		for e := range w.ResultChan() {
			if svc, ok := e.Object.(*corev1.Service); ok {
				events = append(events, svc.ResourceVersion)
			} else {
				events = append(events, string(e.Type))
			}
		}
		if strings.Join(opened, ",") != c.opened || strings.Join(events, " ") != c.events || !strings.Contains(w.Err().Error(), c.err) {
			t.Errorf("%+v: opened at %q, delivered %q, ended with %v", c, opened, events, w.Err())
		}
	}
}

func fakeWatch(events string) watch.Interface {
	w := watch.NewRaceFreeFake()
	defer w.Stop()
	for e := range strings.FieldsSeq(events) {
		switch e {
		case "expired":
			w.Error(&apierrors.NewResourceExpired("too old").ErrStatus)
		case "reset":
			w.Error(apierrors.NewClientErrorReporter(500, "GET", "ClientWatchDecoding").AsObject(errors.New("stream error")))
		default:
			w.Add(&corev1.Service{ObjectMeta: metav1.ObjectMeta{ResourceVersion: e}})
		}
	}
	return w
}
