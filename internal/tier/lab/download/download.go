// Package download fetches files over HTTP and verifies their SHA-256; start at Client.Get. An interrupted transfer
// resumes where it stopped, even in another process, and transient failures are retried.
package download

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path"
	"strings"
	"sync/atomic"
	"time"

	"github.com/service-conformance/conformance/internal/util/wait"
)

// A Client downloads files. All methods are safe for concurrent use.
type Client struct {
	// Say receives one line for each retry, resume or restart in Get, possibly concurrently. It may be nil.
	Say func(line string)

	httpClient        *http.Client
	initialRetryDelay time.Duration // the delay before the first retry; it doubles each time
	stallTimeout      time.Duration // an attempt is canceled after this long without data
}

const (
	// maxAttempts is how many times in a row a download may fail without advancing by at least minProgressBytes.
	maxAttempts      = 5
	minProgressBytes = 1 << 20
	// maxFileBytes limits the size of a download. Every binary that the lab needs is smaller.
	maxFileBytes = 1 << 30
	// maxTextBytes limits the size of a text download. Every checksum list is smaller.
	maxTextBytes = 1 << 20

	firstRetryDelay     = 500 * time.Millisecond
	maxRetryDelay       = 30 * time.Second
	defaultStallTimeout = 30 * time.Second
)

// New returns a client that honors HTTPS_PROXY, HTTP_PROXY and NO_PROXY.
func New(say func(line string)) *Client {
	transport := http.DefaultTransport.(*http.Transport).Clone() // the default transport reads the proxy variables
	return &Client{Say: say, httpClient: &http.Client{Transport: transport, CheckRedirect: checkRedirect}, initialRetryDelay: firstRetryDelay, stallTimeout: defaultStallTimeout}
}

func checkRedirect(next *http.Request, before []*http.Request) error {
	switch {
	case len(before) >= 10:
		return &localError{errors.New("more than 10 redirects")}
	case before[0].URL.Scheme == "https" && next.URL.Scheme != "https":
		return &localError{fmt.Errorf("refusing a redirect from https to %s://%s", next.URL.Scheme, next.URL.Host)}
	}
	return nil
}

// StatusError is an HTTP response whose status shows that it does not contain the file.
type StatusError struct {
	URL    string // with any password redacted
	Code   int
	Status string // "404 Not Found"

	retryAfter time.Duration // from the Retry-After header
}

func (e *StatusError) Error() string {
	return fmt.Sprintf("%s: the server returned %s", e.URL, e.Status)
}

// IsMissing reports whether err is a 404 or 410 response.
func IsMissing(err error) bool {
	var status *StatusError
	return errors.As(err, &status) && (status.Code == http.StatusNotFound || status.Code == http.StatusGone)
}

// MismatchError means that a downloaded file does not have the expected checksum.
type MismatchError struct{ URL, Want, Got string }

func (e *MismatchError) Error() string {
	return fmt.Sprintf("checksum mismatch for %s: its SHA-256 is %s, expected %s", e.URL, e.Got, e.Want)
}

// localError is a failure on the client side, which retrying cannot fix.
type localError struct{ error }

func (e *localError) Unwrap() error { return e.error }

// Transfer is the progress of a download. It may be read while Get runs.
type Transfer struct{ doneBytes, totalBytes atomic.Int64 }

// Bytes returns the bytes downloaded so far and the total size, which is 0 while unknown.
func (t *Transfer) Bytes() (done, total int64) { return t.doneBytes.Load(), t.totalBytes.Load() }

// Get downloads a URL to path, and succeeds only if its hexadecimal SHA-256 is wantSum. Existing content at path is treated as the
// start of the file. On failure the partial file stays for a later call, except after a *MismatchError. t may be nil.
func (c *Client) Get(ctx context.Context, from *url.URL, wantSum, path string, t *Transfer) (err error) {
	if t == nil {
		t = new(Transfer)
	}
	p := &partialFile{hash: sha256.New(), transfer: t}
	if p.file, err = os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.file.Close()) }()
	if err := p.hashExistingBytes(); err != nil {
		return err
	}
	if p.hexChecksum() == wantSum {
		t.totalBytes.Store(p.size)
		return nil
	}
	continued, restarted := p.size > 0, false
	if continued {
		c.logf("%s: resuming after %s", baseName(from), Size(p.size))
	}
	for failed, reached := 0, p.size; ; {
		resumed, err := c.downloadOnce(ctx, from, p)
		continued = continued || resumed
		if p.size >= reached+minProgressBytes {
			failed, reached = 0, p.size
		}
		got := p.hexChecksum()
		switch {
		case err == nil && got == wantSum:
			return nil
		case err == nil && continued && !restarted: // the earlier bytes may belong to a different file
			c.logf("%s: the resumed download is corrupt; restarting", baseName(from))
			if err := p.restart(); err != nil {
				return err
			}
			continued, restarted, reached = false, true, 0
			continue
		case err == nil:
			return errors.Join(&MismatchError{redactedURL(from), wantSum, got}, os.Remove(path))
		case ctx.Err() != nil:
			return context.Cause(ctx)
		}
		failed++
		if failed >= maxAttempts || !isTransient(err) {
			return err
		}
		pause := c.retryDelayAfter(failed, err)
		c.logf("%s: retrying in %s: %v", baseName(from), pause, err)
		if err := wait.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// Text downloads a text file of at most maxTextBytes bytes.
func (c *Client) Text(ctx context.Context, from *url.URL) (string, error) {
	for failed := 1; ; failed++ {
		text, err := c.downloadTextOnce(ctx, from)
		switch {
		case err == nil:
			return text, nil
		case ctx.Err() != nil:
			return "", context.Cause(ctx)
		case failed >= maxAttempts || !isTransient(err):
			return "", err
		}
		if err := wait.Sleep(ctx, c.retryDelayAfter(failed, err)); err != nil {
			return "", err
		}
	}
}

// retryDelayAfter returns the delay before the next attempt: exponential backoff, or the server's Retry-After (at most maxRetryDelay) if that is longer.
func (c *Client) retryDelayAfter(failed int, why error) time.Duration {
	pause := c.initialRetryDelay << (failed - 1)
	if status := (*StatusError)(nil); errors.As(why, &status) {
		pause = max(pause, min(status.retryAfter, maxRetryDelay))
	}
	return pause
}

func (c *Client) logf(format string, args ...any) {
	if c.Say != nil {
		c.Say(fmt.Sprintf(format, args...))
	}
}

// isTransient reports whether a retry might succeed.
func isTransient(err error) bool {
	var (
		status      *StatusError
		local       *localError
		certificate *tls.CertificateVerificationError
		lookup      *net.DNSError
	)
	switch {
	case errors.As(err, &status):
		return status.Code >= 500 || status.Code == http.StatusTooManyRequests || status.Code == http.StatusRequestTimeout
	case errors.As(err, &local), errors.As(err, &certificate), errors.As(err, &lookup) && lookup.IsNotFound:
		return false
	}
	return true
}

// errStalled cancels an attempt that has stopped receiving data.
var errStalled = errors.New("the download stalled")

// sendGet sends a GET for the bytes from the given offset onward. It passes the response to handle, which calls onProgress to reset the stall timer.
func (c *Client) sendGet(ctx context.Context, from *url.URL, offset int64, handle func(r *http.Response, onProgress func()) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watch := time.AfterFunc(c.stallTimeout, func() { cancel(errStalled) })
	defer watch.Stop()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, from.String(), nil)
	if err != nil {
		return &localError{err}
	}
	req.Header.Set("User-Agent", "conformance")
	req.Header.Set("Accept-Encoding", "identity") // forbid compression, because the checksum covers the file's exact bytes
	if offset > 0 {
		req.Header.Set("Range", fmt.Sprintf("bytes=%d-", offset))
	}
	r, err := c.httpClient.Do(req)
	if err == nil {
		defer r.Body.Close()
		err = handle(r, func() { watch.Reset(c.stallTimeout) })
	} else if failed := (*url.Error)(nil); errors.As(err, &failed) {
		err = fmt.Errorf("%s: %w", redactedURL(from), failed.Err) // leave out failed.URL, because the URL of a redirect may contain a secret
	}
	if errors.Is(context.Cause(ctx), errStalled) {
		return fmt.Errorf("%s: %w (for %s)", redactedURL(from), errStalled, c.stallTimeout)
	}
	return err
}

func newStatusError(from *url.URL, r *http.Response) error {
	e := &StatusError{URL: redactedURL(from), Code: r.StatusCode, Status: r.Status}
	if seconds, err := time.ParseDuration(r.Header.Get("Retry-After") + "s"); err == nil && seconds > 0 {
		e.retryAfter = seconds
	}
	return e
}

// downloadOnce downloads the rest of p, or the whole file if the server cannot resume. It reports whether it resumed an earlier download.
func (c *Client) downloadOnce(ctx context.Context, from *url.URL, p *partialFile) (resumed bool, err error) {
	err = c.sendGet(ctx, from, p.size, func(r *http.Response, onProgress func()) error {
		switch {
		case r.StatusCode == http.StatusPartialContent && strings.HasPrefix(r.Header.Get("Content-Range"), fmt.Sprintf("bytes %d-", p.size)):
			resumed = p.size > 0
		case r.StatusCode == http.StatusOK:
			if p.size > 0 {
				c.logf("%s: the server cannot resume downloads; restarting", baseName(from))
				if err := p.restart(); err != nil {
					return err
				}
			}
		case r.StatusCode == http.StatusPartialContent, r.StatusCode == http.StatusRequestedRangeNotSatisfiable:
			if err := p.restart(); err != nil {
				return err
			}
			return fmt.Errorf("%s: the server rejected the requested byte range", redactedURL(from))
		default:
			return newStatusError(from, r)
		}
		if r.ContentLength >= 0 {
			p.transfer.totalBytes.Store(p.size + r.ContentLength)
		}
		_, err := io.Copy(p, &progressReader{r.Body, onProgress})
		if err != nil && ctx.Err() == nil {
			return fmt.Errorf("%s: connection lost after %s: %w", redactedURL(from), Size(p.size), err)
		}
		return err
	})
	return resumed, err
}

func (c *Client) downloadTextOnce(ctx context.Context, from *url.URL) (text string, err error) {
	err = c.sendGet(ctx, from, 0, func(r *http.Response, onProgress func()) error {
		if r.StatusCode != http.StatusOK {
			return newStatusError(from, r)
		}
		all, err := io.ReadAll(io.LimitReader(&progressReader{r.Body, onProgress}, maxTextBytes+1))
		if err != nil {
			return fmt.Errorf("%s: %w", redactedURL(from), err)
		}
		if len(all) > maxTextBytes {
			return &localError{fmt.Errorf("%s is larger than %s", redactedURL(from), Size(maxTextBytes))}
		}
		text = string(all)
		return nil
	})
	return text, err
}

// progressReader calls onProgress after each read that returns data.
type progressReader struct {
	io.Reader
	onProgress func()
}

func (t *progressReader) Read(b []byte) (int, error) {
	n, err := t.Reader.Read(b)
	if n > 0 {
		t.onProgress()
	}
	return n, err
}

// partialFile is the part of a file that has been downloaded so far.
type partialFile struct {
	file     *os.File
	hash     hash.Hash // the running hash of the downloaded bytes
	size     int64
	transfer *Transfer
}

// hashExistingBytes hashes the bytes that an earlier download left in the file.
func (p *partialFile) hashExistingBytes() (err error) {
	if p.size, err = io.Copy(p.hash, p.file); err != nil {
		return err
	}
	p.transfer.doneBytes.Store(p.size)
	return nil
}

func (p *partialFile) Write(b []byte) (int, error) {
	if p.size+int64(len(b)) > maxFileBytes {
		return 0, &localError{fmt.Errorf("the file is larger than %s", Size(maxFileBytes))}
	}
	n, err := p.file.Write(b)
	p.hash.Write(b[:n])
	p.size += int64(n)
	p.transfer.doneBytes.Store(p.size)
	if err != nil {
		err = &localError{err}
	}
	return n, err
}

func (p *partialFile) restart() error {
	p.hash.Reset()
	p.size = 0
	p.transfer.doneBytes.Store(0)
	_, err := p.file.Seek(0, io.SeekStart)
	if err = errors.Join(err, p.file.Truncate(0)); err != nil {
		return &localError{err}
	}
	return nil
}

func (p *partialFile) hexChecksum() string { return hex.EncodeToString(p.hash.Sum(nil)) }

func baseName(u *url.URL) string { return path.Base(u.Path) }

func redactedURL(u *url.URL) string { return u.Redacted() }

// Size formats a byte count in KiB or MiB.
func Size(bytes int64) string {
	if bytes < 1<<20 {
		return fmt.Sprintf("%d KiB", bytes>>10)
	}
	return fmt.Sprintf("%d MiB", bytes>>20)
}
