package download

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"
)

var testFile = func() []byte {
	b := make([]byte, 300_000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b)
	return b
}()

func sha256Hex(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

// fileServer is an HTTP server that serves the test file, unless the intercept function given to startFileServer has handled the request.
type fileServer struct {
	*httptest.Server
	mu           sync.Mutex
	rangeHeaders []string // the Range header of each request
}

func startFileServer(t *testing.T, intercept func(n int, w http.ResponseWriter, r *http.Request) bool) *fileServer {
	s := &fileServer{}
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.mu.Lock()
		s.rangeHeaders = append(s.rangeHeaders, r.Header.Get("Range"))
		n := len(s.rangeHeaders)
		s.mu.Unlock()
		if intercept == nil || !intercept(n, w, r) {
			http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(testFile))
		}
	}))
	t.Cleanup(s.Close)
	return s
}

// sendPrefixAndAbort announces the whole file, sends only its first bytes, and breaks the connection.
func sendPrefixAndAbort(bytes int, w http.ResponseWriter) {
	w.Header().Set("Content-Length", fmt.Sprint(len(testFile)))
	_, _ = w.Write(testFile[:bytes])
	w.(http.Flusher).Flush()
	panic(http.ErrAbortHandler)
}

func newTestClient(messages *[]string) *Client {
	c := New(func(line string) {
		if messages != nil {
			*messages = append(*messages, line)
		}
	})
	c.initialRetryDelay = time.Microsecond
	return c
}

func mustParseURL(t *testing.T, s string) *url.URL {
	t.Helper()
	u, err := url.Parse(s)
	if err != nil {
		t.Fatal(err)
	}
	return u
}

// downloadTestFile writes initialContent, unless it is nil, to a new file, and downloads the test file into it. It returns the file's path.
func downloadTestFile(t *testing.T, c *Client, s *fileServer, initialContent []byte) (string, *Transfer, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if initialContent != nil {
		if err := os.WriteFile(path, initialContent, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	transfer := &Transfer{}
	return path, transfer, c.Get(t.Context(), mustParseURL(t, s.URL+"/file"), sha256Hex(testFile), path, transfer)
}

func expectContent(t *testing.T, path string) {
	t.Helper()
	if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, testFile) {
		t.Errorf("%d bytes, error %v, want the file of %d bytes", len(got), err, len(testFile))
	}
}

func TestGet(t *testing.T) {
	s := startFileServer(t, nil)
	path, transfer, err := downloadTestFile(t, newTestClient(nil), s, nil)
	if err != nil {
		t.Fatal(err)
	}
	expectContent(t, path)
	if done, total := transfer.Bytes(); done != int64(len(testFile)) || total != done {
		t.Errorf("%d of %d bytes", done, total)
	}
}

func TestGetContinuesWhatBreaksOff(t *testing.T) {
	for name, initialContent := range map[string][]byte{"in this process": nil, "in another one": testFile[:1000]} {
		t.Run(name, func(t *testing.T) {
			s := startFileServer(t, func(n int, w http.ResponseWriter, r *http.Request) bool {
				if n == 1 && initialContent == nil {
					sendPrefixAndAbort(1000, w)
				}
				return false
			})
			path, _, err := downloadTestFile(t, newTestClient(nil), s, initialContent)
			if err != nil {
				t.Fatal(err)
			}
			expectContent(t, path)
			if last := s.rangeHeaders[len(s.rangeHeaders)-1]; last != "bytes=1000-" {
				t.Errorf("%q was asked for, want what comes after 1000 bytes", s.rangeHeaders)
			}
		})
	}
}

func TestGetAsksForNothingThatIsThere(t *testing.T) {
	s := startFileServer(t, nil)
	path, _, err := downloadTestFile(t, newTestClient(nil), s, testFile)
	if err != nil || len(s.rangeHeaders) > 0 {
		t.Errorf("error %v, requests %q", err, s.rangeHeaders)
	}
	expectContent(t, path)
}

func TestGetStartsAnewWhereTheServerCannotContinue(t *testing.T) {
	for name, answer := range map[string]func(w http.ResponseWriter, r *http.Request){
		"no ranges": func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(testFile) },
		"another range": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Range", "bytes 7-9/10")
			w.WriteHeader(http.StatusPartialContent)
		},
		"no such range": func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusRequestedRangeNotSatisfiable) },
		"no range named": func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusPartialContent)
			_, _ = w.Write(testFile[1000:])
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := startFileServer(t, func(n int, w http.ResponseWriter, r *http.Request) bool {
				if n == 1 {
					answer(w, r)
				}
				return n == 1
			})
			path, _, err := downloadTestFile(t, newTestClient(nil), s, testFile[:1000])
			if err != nil {
				t.Fatal(err)
			}
			expectContent(t, path)
		})
	}
}

// A partial file with the wrong content must cost one more download, and no more.
func TestGetForgetsAPartThatIsDamaged(t *testing.T) {
	s := startFileServer(t, nil)
	path, _, err := downloadTestFile(t, newTestClient(nil), s, make([]byte, 1000))
	if err != nil {
		t.Fatal(err)
	}
	expectContent(t, path)
	if !slices.Equal(s.rangeHeaders, []string{"bytes=1000-", ""}) {
		t.Errorf("requests %q", s.rangeHeaders)
	}
}

func TestGetRefusesAnotherFileAndKeepsNothing(t *testing.T) {
	tampered := bytes.Clone(testFile)
	tampered[len(tampered)/2] ^= 1
	for name, file := range map[string][]byte{"tampered": tampered, "truncated": testFile[:5000], "longer": append(bytes.Clone(testFile), 0), "empty": {}} {
		for _, initialContent := range [][]byte{nil, testFile[:1000]} {
			t.Run(fmt.Sprintf("%s, %d bytes before", name, len(initialContent)), func(t *testing.T) {
				s := startFileServer(t, func(_ int, w http.ResponseWriter, r *http.Request) bool {
					http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(file))
					return true
				})
				path, _, err := downloadTestFile(t, newTestClient(nil), s, initialContent)
				var mismatch *MismatchError
				if !errors.As(err, &mismatch) || mismatch.Got != sha256Hex(file) || mismatch.Want != sha256Hex(testFile) || strings.Contains(err.Error(), "\n") {
					t.Errorf("error %v", err)
				}
				if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) {
					t.Errorf("the file is still there: %v", err)
				}
			})
		}
	}
}

func TestGetTriesAgainWhatMayGoRight(t *testing.T) {
	for name, fail := range map[string]func(w http.ResponseWriter, r *http.Request){
		"503": func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) },
		"429": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", "0")
			w.WriteHeader(http.StatusTooManyRequests)
		},
		"reset":    func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		"too late": func(w http.ResponseWriter, _ *http.Request) { sendPrefixAndAbort(10, w) },
	} {
		t.Run(name, func(t *testing.T) {
			s := startFileServer(t, func(n int, w http.ResponseWriter, r *http.Request) bool {
				if n < maxAttempts {
					fail(w, r)
				}
				return n < maxAttempts
			})
			path, _, err := downloadTestFile(t, newTestClient(nil), s, nil)
			if err != nil {
				t.Fatal(err)
			}
			expectContent(t, path)
		})
	}
}

func TestGetGivesUp(t *testing.T) {
	for _, c := range []struct {
		code, requests int
	}{{503, maxAttempts}, {500, maxAttempts}, {404, 1}, {403, 1}, {410, 1}} {
		t.Run(fmt.Sprint(c.code), func(t *testing.T) {
			s := startFileServer(t, func(_ int, w http.ResponseWriter, _ *http.Request) bool { w.WriteHeader(c.code); return true })
			_, _, err := downloadTestFile(t, newTestClient(nil), s, nil)
			var status *StatusError
			if !errors.As(err, &status) || status.Code != c.code || !strings.Contains(err.Error(), s.URL+"/file") || len(s.rangeHeaders) != c.requests {
				t.Errorf("error %v after %d requests", err, len(s.rangeHeaders))
			}
			if IsMissing(err) != (c.code == 404 || c.code == 410) {
				t.Errorf("%v: missing is %t", err, IsMissing(err))
			}
		})
	}
}

// The limit on failures must count only failures without progress.
func TestGetGoesOnAsLongAsItGetsFurther(t *testing.T) {
	big := bytes.Repeat([]byte("0123456789abcdef"), (maxAttempts+3)<<16) // 8 MiB, served 1 MiB per request
	s := startFileServer(t, func(_ int, w http.ResponseWriter, r *http.Request) bool {
		var from int
		_, _ = fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-", &from)
		to := min(len(big), from+minProgressBytes)
		w.Header().Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", from, len(big)-1, len(big)))
		w.Header().Set("Content-Length", fmt.Sprint(len(big)-from))
		if from > 0 {
			w.WriteHeader(http.StatusPartialContent)
		}
		_, _ = w.Write(big[from:to])
		w.(http.Flusher).Flush()
		if to < len(big) {
			panic(http.ErrAbortHandler)
		}
		return true
	})
	if err := newTestClient(nil).Get(t.Context(), mustParseURL(t, s.URL+"/big"), sha256Hex(big), filepath.Join(t.TempDir(), "big"), nil); err != nil || len(s.rangeHeaders) <= maxAttempts {
		t.Errorf("error %v after %d requests", err, len(s.rangeHeaders))
	}
}

func TestGetEndsAnAttemptInWhichNothingComes(t *testing.T) {
	ended := make(chan bool)
	s := startFileServer(t, func(n int, w http.ResponseWriter, r *http.Request) bool {
		if n > 1 {
			return false
		}
		_, _ = w.Write(testFile[:1000])
		w.(http.Flusher).Flush()
		<-r.Context().Done()
		close(ended)
		return true
	})
	var messages []string
	c := newTestClient(&messages)
	c.stallTimeout = 50 * time.Millisecond
	path, _, err := downloadTestFile(t, c, s, nil)
	if err != nil {
		t.Fatal(err)
	}
	<-ended
	expectContent(t, path)
	if len(messages) == 0 || !strings.Contains(messages[0], errStalled.Error()) {
		t.Errorf("it said %q", messages)
	}
}

func TestGetThatIsCancelledKeepsThePart(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	arrived := make(chan bool)
	s := startFileServer(t, func(n int, w http.ResponseWriter, r *http.Request) bool {
		if n > 1 {
			return false
		}
		_, _ = w.Write(testFile[:1000])
		w.(http.Flusher).Flush()
		close(arrived)
		<-r.Context().Done()
		return true
	})
	path, transfer := filepath.Join(t.TempDir(), "file"), &Transfer{}
	enough := errors.New("enough")
	go func() {
		<-arrived
		for done := int64(0); done < 1000; done, _ = transfer.Bytes() {
			time.Sleep(time.Millisecond)
		}
		cancel(enough)
	}()
	if err := newTestClient(nil).Get(ctx, mustParseURL(t, s.URL+"/file"), sha256Hex(testFile), path, transfer); !errors.Is(err, enough) {
		t.Fatalf("error %v", err)
	}
	if err := newTestClient(nil).Get(t.Context(), mustParseURL(t, s.URL+"/file"), sha256Hex(testFile), path, nil); err != nil {
		t.Fatal(err)
	}
	expectContent(t, path)
	if s.rangeHeaders[1] != "bytes=1000-" {
		t.Errorf("requests %q", s.rangeHeaders)
	}
}

func TestGetGivesUpTLSForNobody(t *testing.T) {
	plain := startFileServer(t, nil)
	secure := httptest.NewTLSServer(http.RedirectHandler(plain.URL+"/file?token=secret", http.StatusFound))
	t.Cleanup(secure.Close)
	c := newTestClient(nil)
	c.httpClient.Transport = secure.Client().Transport
	err := c.Get(t.Context(), mustParseURL(t, secure.URL+"/file"), sha256Hex(testFile), filepath.Join(t.TempDir(), "file"), nil)
	if err == nil || !strings.Contains(err.Error(), "a redirect from https to http") || strings.Contains(err.Error(), "secret") || len(plain.rangeHeaders) > 0 {
		t.Errorf("error %v, %d requests to the other server", err, len(plain.rangeHeaders))
	}
}

func TestPasswordsOfAnAddressAreNotTold(t *testing.T) {
	s := startFileServer(t, func(_ int, w http.ResponseWriter, r *http.Request) bool {
		if _, password, _ := r.BasicAuth(); password != "secret" {
			t.Error("the server was not told the password")
		}
		w.WriteHeader(http.StatusNotFound)
		return true
	})
	u := mustParseURL(t, s.URL+"/file")
	u.User = url.UserPassword("me", "secret")
	_, err := newTestClient(nil).Text(t.Context(), u)
	if err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("error %v", err)
	}
}

func TestTextIsShort(t *testing.T) {
	s := startFileServer(t, func(n int, w http.ResponseWriter, r *http.Request) bool {
		if n == 1 {
			w.WriteHeader(http.StatusBadGateway)
			return true
		}
		if r.URL.Path == "/long" {
			_, _ = io.WriteString(w, strings.Repeat("x", maxTextBytes+1))
			return true
		}
		_, _ = io.WriteString(w, "text")
		return true
	})
	if text, err := newTestClient(nil).Text(t.Context(), mustParseURL(t, s.URL+"/short")); err != nil || text != "text" {
		t.Errorf("%q, error %v", text, err)
	}
	if text, err := newTestClient(nil).Text(t.Context(), mustParseURL(t, s.URL+"/long")); err == nil || text != "" {
		t.Errorf("%d bytes, error %v", len(text), err)
	}
}

// Get must produce the right file, wherever the server drops the connection and whatever partial file existed before.
func TestGetEndsWithTheFileWhereverItBreaks(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		breaks := rapid.SliceOfN(rapid.IntRange(0, 5000), 0, maxAttempts-1).Draw(r, "breaks")
		ranges := rapid.Bool().Draw(r, "ranges")
		initialContent := rapid.IntRange(0, 2*len(testFile)).Draw(r, "before")
		part := append(bytes.Clone(testFile), testFile...)[:initialContent]
		if initialContent > 0 && rapid.Bool().Draw(r, "damaged") {
			part[initialContent/2] ^= 1
		}
		n := 0
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
			if !ranges {
				req.Header.Del("Range")
			}
			n++
			if n <= len(breaks) {
				w = &truncatingWriter{w, breaks[n-1]}
			}
			http.ServeContent(w, req, "", time.Time{}, bytes.NewReader(testFile))
		}))
		defer s.Close()
		dir, err := os.MkdirTemp("", "t")
		if err != nil {
			r.Fatal(err)
		}
		defer os.RemoveAll(dir)
		path := filepath.Join(dir, "file")
		if err := os.WriteFile(path, part, 0o600); err != nil {
			r.Fatal(err)
		}
		u, err := url.Parse(s.URL + "/file")
		if err != nil {
			r.Fatal(err)
		}
		if err := newTestClient(nil).Get(context.Background(), u, sha256Hex(testFile), path, nil); err != nil {
			r.Fatal(err)
		}
		if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, testFile) {
			r.Fatalf("%d bytes, error %v", len(got), err)
		}
	})
}

// truncatingWriter aborts the response after a given number of bytes.
type truncatingWriter struct {
	http.ResponseWriter
	remainingBytes int
}

func (b *truncatingWriter) Write(data []byte) (int, error) {
	if len(data) < b.remainingBytes {
		b.remainingBytes -= len(data)
		return b.ResponseWriter.Write(data)
	}
	_, _ = b.ResponseWriter.Write(data[:b.remainingBytes])
	b.ResponseWriter.(http.Flusher).Flush()
	panic(http.ErrAbortHandler)
}
