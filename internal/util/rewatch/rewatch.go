// Package rewatch provides a Kubernetes watch that resumes when the server closes it.
//
// It replaces client-go's RetryWatcher, which cannot start without a resourceVersion, and resumes at most once a second.
package rewatch

import (
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/service-conformance/conformance/internal/util/wait"
)

// Open is a function that starts one watch request.
type Open = func(context.Context, metav1.ListOptions) (watch.Interface, error)

// Watch delivers the events of consecutive watch requests.
type Watch struct {
	events chan watch.Event
	stop   func()
	err    error
}

// idlePause is the delay before resuming a watch that delivered no events, to avoid a busy loop.
const idlePause = 100 * time.Millisecond

// Start opens a watch, and returns once the first request is accepted. If options has no resourceVersion, the watch must match at most one object.
// Initial events come in any order, so with several objects there is no safe point to resume from.
func Start(ctx context.Context, open Open, options metav1.ListOptions) (*Watch, error) {
	ctx, stop := context.WithCancel(ctx)
	first, err := open(ctx, options)
	if err != nil {
		stop()
		return nil, err
	}
	w := &Watch{events: make(chan watch.Event), stop: stop}
	go func() {
		defer close(w.events)
		w.err = fmt.Errorf("a watch ended, and cannot be resumed: %w", w.forwardAndResume(ctx, first, open, options))
	}()
	return w, nil
}

// ResultChan returns the channel of events. It is closed when the watch is stopped or cannot be resumed.
func (w *Watch) ResultChan() <-chan watch.Event { return w.events }

// Err returns the reason why the watch ended. Call it only after the channel from ResultChan is closed.
func (w *Watch) Err() error { return w.err }

// Stop ends the watch.
func (w *Watch) Stop() { w.stop() }

func (w *Watch) forwardAndResume(ctx context.Context, request watch.Interface, open Open, options metav1.ListOptions) error {
	for resumed := false; ; resumed = true {
		last, err := w.forwardEvents(ctx, request, resumed)
		switch {
		case err != nil:
			return err
		case last != "":
			options.ResourceVersion = last
		case options.ResourceVersion == "":
			return errors.New("it had delivered no resourceVersion")
		default:
			if err := wait.Sleep(ctx, idlePause); err != nil {
				return err
			}
		}
		if request, err = open(ctx, options); err != nil {
			return err
		}
	}
}

// forwardEvents passes on the events of one request, and returns the last resourceVersion among them.
func (w *Watch) forwardEvents(ctx context.Context, request watch.Interface, resumed bool) (last string, _ error) {
	defer request.Stop()
	for e := range request.ResultChan() {
		if object, ok := e.Object.(metav1.Object); ok {
			last = object.GetResourceVersion()
		} else if err := apierrors.FromObject(e.Object); resumed && (apierrors.IsResourceExpired(err) || apierrors.IsGone(err)) {
			return "", err
		} else if apierrors.HasStatusCause(err, "ClientWatchDecoding") || apierrors.IsTimeout(err) || apierrors.IsTooManyRequests(err) {
			break // the stream was reset, or the server is busy
		}
		select {
		case w.events <- e:
		case <-ctx.Done():
			return "", context.Cause(ctx)
		}
	}
	return last, context.Cause(ctx)
}
