package rest

import (
	"cmp"
	"encoding/json"
	"net/http"
	"strconv"
	"sync"

	"github.com/exitae337/orchestergo/api"
)

var execInTask = route{
	id: "execInTask", method: "POST", path: pathExec,
	rights: rights{read: no, deploy: insideJob},
	in:     api.Exec{}, example: `{"command":["ls","-l","/data"]}`,
	out: api.ExecEntry{}, media: textOrLines, handle: (*Server).exec,
	fails: execErrors,
	about: `run a command in a task, or in a job's only running task: {"command":["ls","-l"]}; streams the output, with ` +
		`the exit code in the Orch-Exit-Code trailer. To signal the task's main process instead: {"signal":"HUP"}`,
}

// headerExitCode is the trailer with the exit code of a command whose output is sent as text.
const headerExitCode = "Orch-Exit-Code"

// There are two ways to run a command. A POST request suits curl and simple clients: the response is the output, and there is no input. A
// WebSocket adds input, a terminal and signals. Unlike a custom protocol, it works in browsers and through proxies.

// exec runs the command in the request body and streams its output as text or JSON lines. The status is sent with the first output, so
// earlier failures get a normal error response.
func (s *Server) exec(w http.ResponseWriter, r *http.Request) error {
	var e api.Exec
	if err := readJSON(w, r, &e); err != nil {
		return err
	}
	if e.Stdin || e.TTY {
		return api.Errorf(api.Invalid, "a command with stdin or tty needs a WebSocket").WithHint("to open a WebSocket, use GET %s",
			r.URL.Path)
	}
	if err := cmp.Or(e.Validate(), api.CallerOf(r.Context()).MayExec(e)); err != nil {
		return err
	}
	out := &execWriter{w: w, rc: http.NewResponseController(w), json: acceptsLines(r)}
	ctx, done, err := s.beginStream(r, out.rc)
	if err != nil {
		return err
	}
	defer done()
	end, err := s.cfg.Service.Exec(ctx, pathName(r), e,
		api.ExecClient{Name: clientName(r), Stdout: execStream{out, "stdout"}, Stderr: execStream{out, "stderr"}})
	if err != nil && (!out.begun || !out.json) {
		return err
	}
	return out.end(end, refusalOr(ctx, err))
}

// clientName describes the sender of r by address and token name.
func clientName(r *http.Request) string {
	name := r.RemoteAddr
	if overUnix(r) {
		name = "a client of the API's Unix socket"
	}
	if token := api.CallerOf(r.Context()).Name; token != "" {
		name += " with token " + token
	}
	return name
}

// execWriter writes the output of a command to the client.
type execWriter struct {
	w    http.ResponseWriter
	rc   *http.ResponseController
	json bool

	mu    sync.Mutex // guards writes to w, and begun
	begun bool       // the header is sent
}

// execStream is one of the streams of a command.
type execStream struct {
	*execWriter
	name string
}

func (o execStream) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	data := b
	if o.json {
		entry, err := api.ExecOutput(o.name, b)
		if err != nil {
			return 0, err
		}
		data = append(entry, '\n')
	}
	if err := o.write(data); err != nil {
		return 0, err
	}
	return len(b), nil
}

// write writes b and flushes the response.
func (o *execWriter) write(b []byte) error {
	if !o.begun {
		o.begun = true
		o.w.Header().Set(headerBuffering, "no")
		o.w.Header().Set("Content-Type", mediaText)
		if o.json {
			o.w.Header().Set("Content-Type", mediaLines)
		} else {
			o.w.Header().Set("Trailer", headerExitCode)
		}
	}
	if _, err := o.w.Write(b); err != nil {
		return err
	}
	return o.rc.Flush()
}

// end sends the command's result, as a trailer after text or as the last JSON line.
func (o *execWriter) end(end api.ExecEnd, failed error) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.json {
		if end.Reason != "" {
			end.Reason += "\n"
		}
		_ = o.write([]byte(end.Reason)) // a write error cannot be reported to the client
		o.w.Header().Set(headerExitCode, strconv.Itoa(end.ExitCode))
		return nil
	}
	entry := api.ExecEntry{End: &end}
	if failed != nil {
		e := asError(failed)
		entry = api.ExecEntry{Error: e.Error(), Code: e.Code, Hint: e.Hint}
	}
	b, err := json.Marshal(entry)
	if err == nil {
		_ = o.write(append(b, '\n'))
	}
	return err
}
