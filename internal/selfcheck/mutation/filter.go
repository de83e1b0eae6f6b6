package mutation

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strconv"

	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/watch"
)

// collections maps the paths that kube-proxy lists and watches to their kinds.
var collections = map[string]string{
	"/api/v1/services":                         service,
	"/apis/discovery.k8s.io/v1/endpointslices": endpointSlice,
	"/api/v1/nodes":                            node,
}

// NewFilter returns a reverse proxy of the API server for one kube-proxy process. It mutates the Services, EndpointSlices
// and Nodes in lists and watches, and passes everything else through.
func NewFilter(server *url.URL, transport http.RoundTripper, scopes Scopes) http.Handler {
	return &httputil.ReverseProxy{
		Rewrite:   func(r *httputil.ProxyRequest) { r.SetURL(server) },
		Transport: &filter{next: transport, view: newView(scopes)},
		// An unreachable API server must look like a broken connection, not like a 502 response.
		ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) },
	}
}

type filter struct {
	next http.RoundTripper
	view *view
}

func (f *filter) RoundTrip(r *http.Request) (*http.Response, error) {
	kind := collections[r.URL.Path]
	query := r.URL.Query()
	selector, invalid := labels.Parse(query.Get("labelSelector"))
	if kind == "" || r.Method != http.MethodGet || invalid != nil {
		return f.next.RoundTrip(r)
	}
	r = r.Clone(r.Context())
	query.Del("labelSelector") // it must see the mutated labels
	r.URL.RawQuery = query.Encode()
	r.Header.Set("Accept", "application/json") // client-go decodes by the Content-Type of the response
	r.Header.Del("Accept-Encoding")
	response, err := f.next.RoundTrip(r)
	if err != nil || response.StatusCode != http.StatusOK {
		return response, err
	}
	original := response.Body
	mutated, w := io.Pipe()
	go func() {
		defer original.Close()
		from, to := json.NewDecoder(original), json.NewEncoder(w)
		if watching, _ := strconv.ParseBool(query.Get("watch")); watching {
			w.CloseWithError(f.copyWatch(r.Context(), kind, query.Get("resourceVersion"), selector, from, to))
		} else {
			w.CloseWithError(f.copyList(r.Context(), kind, selector, from, to))
		}
	}()
	response.Body, response.ContentLength = mutated, -1
	response.Header.Del("Content-Length")
	return response, nil
}

func (f *filter) copyList(ctx context.Context, kind string, selector labels.Selector, from *json.Decoder, to *json.Encoder) error {
	var list object
	if err := from.Decode(&list); err != nil || list == nil {
		return fmt.Errorf("decode a list of %s objects: %w", kind, cmp.Or(err, io.ErrUnexpectedEOF))
	}
	items := []object{}
	for _, item := range objectsIn(list["items"]) {
		events, err := f.view.translate(ctx, kind, selector, event{watch.Added, item})
		if err != nil {
			return err
		}
		for _, e := range events {
			if e.Type != watch.Deleted {
				items = append(items, e.Object)
			}
		}
	}
	list["items"] = items
	return to.Encode(list)
}

// copyWatch copies a watch that starts at a resource version. It returns io.EOF when the API server ends the watch.
func (f *filter) copyWatch(ctx context.Context, kind, version string, selector labels.Selector, from *json.Decoder, to *json.Encoder) error {
	reading, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	incoming := make(chan event)
	go func() {
		for reading.Err() == nil {
			var in event
			if err := from.Decode(&in); err != nil {
				stop(err)
				return
			}
			select {
			case incoming <- in:
			case <-reading.Done():
			}
		}
	}()
	var wake <-chan struct{}
	if kind == service {
		wake = f.view.wake
	}
	for {
		var out []event
		select {
		case <-reading.Done():
			return context.Cause(reading)
		case <-wake:
			out = f.view.refresh(ctx, selector, version)
		case in := <-incoming:
			if next, ok := valueAt(in.Object, "metadata.resourceVersion").(string); ok {
				version = next
			}
			var err error
			if out, err = f.view.translate(ctx, kind, selector, in); err != nil {
				return err
			}
		}
		for _, e := range out {
			if err := to.Encode(e); err != nil {
				return err
			}
		}
	}
}
