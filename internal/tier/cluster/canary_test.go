package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestTheCanaryNoticesOutagesAndAStuckProxy(t *testing.T) {
	for name, c := range map[string]struct {
		reachesBackend func(since time.Duration, port int32) (bool, error)
		want           string
	}{
		"healthy":         {func(time.Duration, int32) (bool, error) { return true, nil }, "<nil>"},
		"brief losses":    {func(since time.Duration, _ int32) (bool, error) { return since%time.Minute > 3*time.Second, nil }, "<nil>"},
		"API server down": {func(time.Duration, int32) (bool, error) { return false, errors.New("down") }, "<nil>"},
		"outage":          {func(since time.Duration, _ int32) (bool, error) { return since < time.Minute, nil }, "has not responded"},
		"stuck":           {func(_ time.Duration, port int32) (bool, error) { return port < canaryPort+5, nil }, "has not applied a change"},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			start := time.Now()
			canary := &Canary{
				reachesBackend:  func(_ context.Context, port int32) (bool, error) { return c.reachesBackend(time.Since(start), port) },
				setChangingPort: func(context.Context, int32) error { return nil },
			}
			if got := fmt.Sprint(canary.Watch(ctx)); !strings.Contains(got, c.want) {
				t.Errorf("%s: %s, want %s", name, got, c.want)
			}
		})
	}
}

func TestAnEvictedCanaryIsReplacedAndItsSuccessorStillNoticesHarm(t *testing.T) {
	for healthy, want := range map[bool]string{true: "<nil>", false: "has not responded"} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			canary := func(answers bool, successor *Canary) *Canary {
				return &Canary{
					reachesBackend:   func(context.Context, int32) (bool, error) { return answers, nil },
					setChangingPort:  func(context.Context, int32) error { return nil },
					replaceIfEvicted: func(context.Context) (*Canary, error) { return successor, nil },
				}
			}
			if got := fmt.Sprint(canary(false, canary(healthy, nil)).Watch(ctx)); !strings.Contains(got, want) {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}
}
