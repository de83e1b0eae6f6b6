package history

import (
	"bytes"
	"io"
	"net/http"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/internal/result/transcript"
)

// Request is an API request with its response.
type Request struct {
	// Server is empty for the first API server.
	Server, Method, Target string
	// Code is 0 without a response.
	Code int
	// Concurrent is set if the request overlapped with another.
	Concurrent bool

	// Call Decode before reading these.
	ContentType, Accept string
	Header              http.Header
	Body, Response      []byte

	getBody  func() (io.ReadCloser, error)
	received []byte // the response as the check saw it
	decoded  sync.Once
}

// NewRequest describes a request that has no response yet. It does not read the body.
func NewRequest(q *http.Request) *Request {
	return &Request{
		Method: q.Method, Target: q.URL.RequestURI(), ContentType: q.Header.Get("Content-Type"), Accept: q.Header.Get("Accept"), getBody: q.GetBody,
	}
}

// Decode fetches the request's body, and converts what a typed client sent and received to JSON. A check that passes never pays for it.
func (r *Request) Decode() { r.decoded.Do(r.decode) }

func (r *Request) decode() {
	if r.getBody != nil {
		if body, err := r.getBody(); err == nil {
			r.Body, _ = io.ReadAll(body) // reading from memory cannot fail
		}
	}
	if !strings.HasPrefix(r.Accept, runtime.ContentTypeProtobuf+",") && r.Accept != "application/json, */*" {
		return
	}
	r.Accept, r.Response = "", apiclient.ProtobufToJSON(r.Response)
	r.Header = http.Header{"Warning": r.Header.Values("Warning")}
	if r.ContentType == runtime.ContentTypeProtobuf {
		r.ContentType, r.Body = runtime.ContentTypeJSON, apiclient.ProtobufToJSON(r.Body)
	}
	if r.Method == http.MethodDelete && bytes.Count(r.Body, []byte(":")) <= 2 { // drop DeleteOptions that hold only kind and apiVersion
		r.ContentType, r.Body = "", nil
	}
}

// String returns the method and the target.
func (r *Request) String() string { return r.Method + " " + r.Target }

// Accepted reports whether the request succeeded.
func (r *Request) Accepted() bool { return r.Code/100 == 2 }

// Writes reports whether the request is meant to change something.
func (r *Request) Writes() bool {
	return (&transcript.Request{Method: r.Method, Target: r.Target}).Writes()
}

// Watches reports whether the request opens a watch.
func (r *Request) Watches() bool {
	return strings.Contains(r.Target, "watch=") || strings.Contains(r.Target, "/watch/")
}

// CreatesNamespace reports whether the request creates a namespace, which every check does first.
func (r *Request) CreatesNamespace() bool {
	return r.Method == http.MethodPost && r.Target == "/api/v1/namespaces"
}
