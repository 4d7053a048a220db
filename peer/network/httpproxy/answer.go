package httpproxy

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"
)

// headerDelay is how long the header of an answer waits for the body, so that both take one write.
const headerDelay = 10 * time.Millisecond

// beginAnswer counts the answer of a task, and prepares it for the client. Informational answers have been passed on by then.
func (p *Proxy) beginAnswer(resp *http.Response) error {
	x := exchangeOf(resp.Request)
	x.count(resp.StatusCode)
	x.outcome.Status = resp.StatusCode
	if x.route.Sticky && !x.keepsTask {
		x.stick()
	}
	x.addHeaders(resp.Header)
	if resp.StatusCode == http.StatusSwitchingProtocols {
		x.upgraded = true
		p.upgraded.Add(1)
		return nil
	}
	p.announceClose(x.writer)
	x.writer.Header()["Content-Type"] = nil // else the server would guess one that the task has not sent
	if resp.ContentLength == 0 || isEventStream(resp.Header) {
		return nil
	}
	conn := tripOf(resp.Request.Context()).conn
	begun := resp.ContentLength > 0 && conn != nil && conn.midBody.Load()
	x.answer = &answer{ReadCloser: resp.Body, to: x.writer, length: resp.ContentLength, begun: begun}
	resp.Body = x.answer
	resp.ContentLength = 0 // at -1, the reverse proxy would flush as well; the client is told the length by the header
	return nil
}

// isEventStream reports whether an answer has server-sent events, which the reverse proxy always flushes itself.
func isEventStream(h http.Header) bool {
	mediaType, _, _ := strings.Cut(h.Get("Content-Type"), ";")
	return strings.EqualFold(strings.TrimSpace(mediaType), "text/event-stream")
}

// An answer is the body of a task's answer. Before it waits for more, it flushes what was written to the client. So a slow answer is passed
// on as it comes, and one that comes in one piece is never flushed.
type answer struct {
	io.ReadCloser
	to     http.ResponseWriter
	length int64 // -1 if unknown
	begun  bool  // some of it has come with the header, which saves a timer
	read   int64
	err    error // for the next Read

	flushing sync.WaitGroup // of the header alone
}

func (a *answer) Read(p []byte) (n int, err error) {
	switch {
	case a.err != nil:
		a.flush() // a client that got nothing at all might send the request again
		return 0, a.err
	case a.read == 0 && !a.begun:
		n, err = a.readFirst(p)
	case a.read == 0 || a.read == a.length:
		n, err = a.ReadCloser.Read(p)
	default:
		a.flush()
		n, err = a.ReadCloser.Read(p)
	}
	a.read += int64(n)
	if err != nil && !errors.Is(err, io.EOF) {
		a.err = err
		return n, nil
	}
	return n, err
}

// readFirst reads the first piece, and flushes the header if that takes headerDelay.
func (a *answer) readFirst(p []byte) (int, error) {
	a.flushing.Add(1)
	timer := time.AfterFunc(headerDelay, func() {
		defer a.flushing.Done()
		a.flush()
	})
	n, err := a.ReadCloser.Read(p)
	if timer.Stop() {
		a.flushing.Done()
	}
	a.flushing.Wait()
	return n, err
}

func (a *answer) flush() {
	_ = http.NewResponseController(a.to).Flush() // if the client has gone, the request is canceled
}
