package kubeconfig

import (
	"net/http"

	"k8s.io/client-go/rest"
)

// HTTPClient is rest.HTTPClientFor, with a client that repeats a request once after a 401 if its credentials come from a
// plugin. client-go refreshes them on that response, but still returns it. The server has not acted on such a request,
// so repeating it is safe for writes too.
func HTTPClient(config *rest.Config) (*http.Client, error) {
	client, err := rest.HTTPClientFor(config)
	if err != nil || config.ExecProvider == nil && config.AuthProvider == nil {
		return client, err
	}
	return &http.Client{Transport: reauthenticating{client.Transport}, Timeout: client.Timeout}, nil
}

type reauthenticating struct{ next http.RoundTripper }

func (r reauthenticating) RoundTrip(request *http.Request) (*http.Response, error) {
	// The exec plugin's transport writes the token into the request that it is given, and keeps one that is already there.
	response, err := r.next.RoundTrip(request.Clone(request.Context()))
	if err != nil || response.StatusCode != http.StatusUnauthorized {
		return response, err
	}
	again := request.Clone(request.Context())
	if request.Body != nil && request.Body != http.NoBody {
		if request.GetBody == nil {
			return response, nil
		}
		if again.Body, err = request.GetBody(); err != nil {
			return response, nil //nolint:nilerr // the 401 says more
		}
	}
	response.Body.Close()
	return r.next.RoundTrip(again)
}
