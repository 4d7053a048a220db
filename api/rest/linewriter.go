package rest

import (
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// A lineWriter writes log lines to the client, as text or as JSON lines.
type lineWriter struct {
	w     http.ResponseWriter
	rc    *http.ResponseController
	json  bool
	times bool // write the time before each line of text
	flush bool // send each line at once, and not only when a buffer is full

	mu     sync.Mutex // guards writes to w and the following fields
	begun  bool       // the header is sent
	wrote  time.Time  // the last write
	part   string     // the task and stream of the last line of text, if the line is not complete yet
	faults []string   // for the trailer after the text
}

// begin sends the header, unless it is sent already.
func (o *lineWriter) begin() {
	if o.begun {
		return
	}
	o.begun = true
	o.w.Header().Set(headerBuffering, "no")
	if o.json {
		o.w.Header().Set("Content-Type", mediaLines)
	} else {
		o.w.Header().Set("Content-Type", mediaText)
		o.w.Header().Set("Trailer", headerLogFaults)
	}
	o.w.WriteHeader(http.StatusOK)
}

// keepAlive shows the client, until stop is called, that the stream still works although there are
// no lines. JSON lines get an empty line, which readers skip. Text gets nothing but the header,
// since every byte of it has to come from a task.
func (o *lineWriter) keepAlive() (stop func()) {
	if !o.flush {
		return func() {}
	}
	done, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		tick := time.NewTicker(keepAliveEvery)
		defer tick.Stop()
		for {
			select {
			case <-done:
				return
			case now := <-tick.C:
				o.mu.Lock()
				if now.Sub(o.wrote) >= keepAliveEvery {
					o.begin()
					text := ""
					if o.json {
						text = "\n"
					}
					_ = o.write([]byte(text)) // the next line gets the same error
				}
				o.mu.Unlock()
			}
		}
	}()
	return func() {
		close(done)
		<-ended
	}
}

// end flushes what the response still has in its buffers.
func (o *lineWriter) end() error {
	if !o.begun {
		return nil
	}
	return o.rc.Flush()
}

// line writes l. It fails if the client is gone.
func (o *lineWriter) line(l api.LogLine) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.begin()
	switch {
	case o.json:
		return o.entry(l)
	case l.Fault != nil:
		if len(o.faults) < maxNames {
			where := l.Node
			if l.Task != "" {
				where += ": " + l.Task
			}
			o.faults = append(o.faults, where+": "+l.Fault.Detail)
		}
		return nil
	}
	return o.write(o.text(l))
}

// text returns the text for l. It joins the parts of a line, unless a line of another task or
// stream comes in between.
func (o *lineWriter) text(l api.LogLine) []byte {
	from := l.Task + " " + l.Stream
	var b []byte
	if o.part != "" && o.part != from {
		b = append(b, '\n')
	}
	if o.times && o.part != from {
		b = l.Time.UTC().AppendFormat(b, time.RFC3339Nano)
		b = append(b, ' ')
	}
	b = append(b, l.Line...)
	o.part = from
	if !l.Partial {
		o.part, b = "", append(b, '\n')
	}
	return b
}

// entry writes l as a JSON line.
func (o *lineWriter) entry(l api.LogLine) error {
	b, err := json.Marshal(l)
	if err != nil {
		return err
	}
	return o.write(append(b, '\n'))
}

func (o *lineWriter) write(b []byte) error {
	o.wrote = time.Now()
	_, err := o.w.Write(b)
	if err == nil && o.flush {
		err = o.rc.Flush()
	}
	if errors.Is(err, http.ErrNotSupported) { // such as the recorder in tests, which gets everything at the end
		return nil
	}
	return err
}

// trailer lists, after text logs, the tasks whose logs could not be read.
func (o *lineWriter) trailer() {
	if len(o.faults) > 0 {
		o.w.Header().Set(headerLogFaults, strings.Join(o.faults, "; "))
	}
}
