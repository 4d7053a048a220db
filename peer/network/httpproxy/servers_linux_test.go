package httpproxy

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

// startServer runs a command in a directory with one file, and returns the address on loopback at which it listens. That replaces
// ADDRESS in the command and in the file.
func startServer(t *testing.T, command, file, text string) string {
	address := fmt.Sprint("127.0.0.1:", testkit.FreePort(t))
	words := strings.Fields(strings.ReplaceAll(command, "ADDRESS", address))
	program, err := exec.LookPath(words[0])
	if err != nil {
		program, err = exec.LookPath("/usr/sbin/" + words[0])
	}
	if err != nil {
		t.Skipf("%s is not installed", words[0])
	}
	var output bytes.Buffer
	cmd := exec.Command(program, words[1:]...)
	cmd.Dir = t.TempDir()
	cmd.Stderr = &output
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	testkit.Write(t, filepath.Join(cmd.Dir, file), strings.ReplaceAll(text, "ADDRESS", address))
	testkit.Must(t, cmd.Start())
	t.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // with its workers
		_ = cmd.Wait()
		if t.Failed() {
			t.Logf("%s has written:\n%s", words[0], &output)
		}
	})
	testkit.Await(t, words[0]+" listens", func() bool {
		c, err := net.Dial("tcp", address)
		return err == nil && c.Close() == nil
	})
	return address
}

// startNginx runs nginx with one server, and returns its address.
func startNginx(t *testing.T, server string) string {
	return startServer(t, "nginx -e stderr -p . -c nginx.conf", "nginx.conf", `daemon off; master_process off; pid pid; events {}
http {
	access_log off; client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
	server { `+server+` }
}`)
}

// failedPosts has clients post back to back, and returns how many requests have not got their own body as the answer.
func (r *rig) failedPosts(clients, each int) int {
	var failed atomic.Int32
	var all sync.WaitGroup
	for client := range clients {
		all.Go(func() {
			for i := range each {
				body := fmt.Sprint(client, "-", i)
				if got := r.post(body); got != "200 "+body {
					failed.Add(1)
				}
			}
		})
	}
	all.Wait()
	for _, line := range r.logged.AllEntries() {
		r.t.Log(line.Message, line.Data)
	}
	return int(failed.Load())
}

const wsgiApp = `
def application(env, start):
    if env["PATH_INFO"] == "/full":
        start("413 Content Too Large", [("Content-Length", "0")])
        return []
    body = env["wsgi.input"].read(int(env.get("CONTENT_LENGTH") or 0))
    start("200 OK", [("Content-Length", str(len(body)))])
    return [body]
`

func TestWSGIServers(t *testing.T) {
	testkit.Long(t)
	const uwsgi = "uwsgi --plugin python3 --wsgi-file app.py --need-app --disable-logging "
	for name, tt := range map[string]struct {
		command string
		mayLose int
	}{
		"uwsgi":            {uwsgi + "--http-socket ADDRESS", 1},
		"uwsgi that says":  {uwsgi + "--http-socket ADDRESS --add-header Connection:close", 0},
		"gunicorn":         {"gunicorn --bind ADDRESS app", 0},
		"gunicorn threads": {"gunicorn --bind ADDRESS --threads 4 app", 0},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 100)
			r.ready(startServer(t, tt.command, "app.py", wsgiApp))
			if got := r.failedPosts(1, 200); got > tt.mayLose {
				t.Errorf("%d of the first requests have failed, want at most %d", got, tt.mayLose)
			}
			if got := r.failedPosts(8, 50); got > 0 {
				t.Errorf("%d later requests have failed, want none", got)
			}
			large := strings.Repeat("0123456789", 800_000)
			if got := r.post(large); got != "200 "+large {
				t.Errorf("got %.40q of %d bytes, want the %d of the upload", got, len(got), len(large))
			}
			for range 10 {
				c := r.dial(stranger, false)
				go fmt.Fprintf(c, "POST /full HTTP/1.1\r\nHost: shop.test\r\nContent-Length: %d\r\n\r\n%s", len(large), large)
				line, _ := io.ReadAll(io.LimitReader(c, int64(len("HTTP/1.1 413"))))
				r.is("an upload that is not read", string(line), "413")
			}
		})
	}
}

func TestNginxWithHTTP2(t *testing.T) {
	var processed atomic.Int32
	l := testkit.Listen(t)
	go http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		processed.Add(1)
		body, _ := io.ReadAll(req.Body)
		_, _ = w.Write(body)
	}))
	r := newRig(t, 100)
	r.readyH2C(startNginx(t, "listen ADDRESS http2; keepalive_requests 200; location / { proxy_pass http://"+l.Addr().String()+"; }"))
	if failed := r.failedPosts(20, 100); failed > 0 || processed.Load() != 2000 {
		t.Errorf("%d requests have failed and %d were processed, want 0 and 2000", failed, processed.Load())
	}
}

func TestNginxInFront(t *testing.T) {
	r := newRig(t, 100)
	r.task("web", func(w http.ResponseWriter, req *http.Request) {
		fmt.Fprint(w, req.Host, req.Header["X-Forwarded-Port"])
	})
	r.Set(Table{Sites: []Site{{"shop.test", false, []Route{to("", "web")}}}, Trusted: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}})
	address := startNginx(t, "listen ADDRESS; location / { proxy_pass https://"+r.listen(true)+
		"; proxy_set_header Host shop.test; proxy_set_header X-Forwarded-Port $server_port; }")
	resp, err := http.Get("http://" + address)
	testkit.Must(t, err)
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	r.is("the answer", string(text), "shop.test["+portOf(address)+"]")
}
