package remote

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"

	"github.com/service-conformance/conformance/framework/candidate"
)

// FailedCheck is a check that has failed, and whose objects still exist.
type FailedCheck struct {
	Check     string           `json:"check"`
	Namespace string           `json:"namespace"`
	Access    candidate.Access `json:"access"`
}

type failureHandler interface {
	OnFailure(context.Context, FailedCheck) string
}

func serveOnFailure(run failureHandler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var c FailedCheck
		body, err := io.ReadAll(r.Body) // to its end, or the request's context would not end with the worker
		if err = errors.Join(err, json.Unmarshal(body, &c)); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		answer(w, run.OnFailure(r.Context(), c))
	}
}

// OnFailure calls the method of that name of the server's settings, and returns its result, or else why there is none.
func (c *Client) OnFailure(ctx context.Context, check, namespace string, access candidate.Access) (ended string) {
	if err := c.call(ctx, http.MethodPost, "/on-failure", FailedCheck{check, namespace, access}, &ended); err != nil {
		return err.Error()
	}
	return ended
}
