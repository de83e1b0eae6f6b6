package kubeconfig

import (
	"net/http"

	"k8s.io/client-go/rest"
)

// HTTPClient is like rest.HTTPClientFor. If the credentials come from a plugin, the client also retries a request once after a 401, because
// client-go refreshes the credentials on that response but does not retry. The server has not acted on such a request, so retrying is safe for
// writes too.
func HTTPClient(config *rest.Config) (*http.Client, error) {
	client, err := rest.HTTPClientFor(config)
	if err != nil || config.ExecProvider == nil && config.AuthProvider == nil {
		return client, err
	}
	return &http.Client{Transport: retryOn401Transport{client.Transport}, Timeout: client.Timeout}, nil
}

type retryOn401Transport struct{ next http.RoundTripper }

func (r retryOn401Transport) RoundTrip(request *http.Request) (*http.Response, error) {
	// Send a clone. The exec plugin's transport adds its token to the request, and would not replace the stale token on a retry.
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
