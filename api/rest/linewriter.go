package rest

import (
	"errors"
	"net/http"
	"slices"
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
	flush bool // flush after each line

	mu     sync.Mutex // guards writes to w and the following fields
	begun  bool       // the header is sent
	wrote  time.Time  // the last write
	part   string     // the task and stream of the last line of text, if the line is not complete yet
	faults []string   // for the trailer after the text
	gap    *api.Error // why the text is incomplete, if it is

	held      []api.LogLine // the faults before the first output, which wait so that the header can name all their nodes
	heldTimer *time.Timer   // ends that wait if the log is followed; nil otherwise
}

// begin sends the response header and the held faults on the first call.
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
	o.nameFaults()
	o.w.WriteHeader(http.StatusOK)

	for _, fault := range o.held {
		_ = o.send(fault) // the next line gets the same error
	}
}

// nameFaults sets the headers that name the unreachable nodes and the incomplete tasks of the held faults.
func (o *lineWriter) nameFaults() {
	names := map[string][]string{}
	for _, l := range o.held {
		if l.Fault.Code == api.NodeUnreachable && l.Node != "" {
			names[headerLogUnreachable] = append(names[headerLogUnreachable], l.Node)
		}
		if l.Incomplete {
			names[headerLogIncomplete] = append(names[headerLogIncomplete], l.Task)
		}
	}

	for header, list := range names {
		slices.Sort(list)
		list = slices.Compact(list)
		o.w.Header().Set(header, strings.Join(list[:min(len(list), maxInHeader)], ", "))
	}
}

// unannounced returns why a text is incomplete, if that became known only after its header was sent. Otherwise it returns nil.
func (o *lineWriter) unannounced() error {
	if o.gap == nil || o.w.Header().Get(headerLogIncomplete) != "" {
		return nil
	}
	return o.gap
}

// sendHeld begins the response if faults are held. The handler has to call it after the last line.
func (o *lineWriter) sendHeld() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.heldTimer != nil {
		o.heldTimer.Stop()
	}
	if len(o.held) > 0 && !o.begun {
		o.begin()
		_ = o.write(nil) // flushes the header of a followed text
	}
}

// keepAlive keeps an idle stream alive until stop is called. For JSON lines it writes an empty line, which readers skip. For text it sends
// only the header, because the body must contain only task output.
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

// end flushes the response.
func (o *lineWriter) end() error {
	if !o.begun {
		return nil
	}
	return o.rc.Flush()
}

// line writes l. It fails if the client has disconnected.
func (o *lineWriter) line(l api.LogLine) error {
	l = readerOf(o.w).LogLine(l)

	o.mu.Lock()
	defer o.mu.Unlock()
	if l.Fault != nil && !o.begun {
		o.held = append(o.held, l)
		if o.flush && o.heldTimer == nil {
			o.heldTimer = time.AfterFunc(holdFaults, o.sendHeld)
		}
		return nil
	}

	o.begin()
	return o.send(l)
}

// send writes l to the body. In a text response, it keeps a fault for the trailer instead.
func (o *lineWriter) send(l api.LogLine) error {
	switch {
	case o.json:
		return o.entry(l)
	case l.Fault != nil:
		if l.Incomplete {
			o.gap = l.Fault
		}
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

// text formats l as text. It joins partial lines unless output from another task or stream interrupts them.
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
	b, err := l.MarshalJSON() // json.Marshal would scan the result again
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

// trailer sets the trailer that lists the tasks whose logs could not be read.
func (o *lineWriter) trailer() {
	if len(o.faults) > 0 {
		o.w.Header().Set(headerLogFaults, strings.Join(o.faults, "; "))
	}
}
