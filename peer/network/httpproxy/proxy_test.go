package httpproxy

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"
	logtest "github.com/sirupsen/logrus/hooks/test"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/certs"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core/index"
)

// A rig is a proxy with tasks and clients, all in memory.
type rig struct {
	*Proxy
	t      testing.TB
	roots  *x509.CertPool
	logged *logtest.Hook

	mu     sync.Mutex
	tasks  map[string]*listener // by attempt; others refuse
	gone   api.NodeID
	silent api.NodeID
}

func newRig(t testing.TB, connections int) *rig {
	issuer, err := certs.NewIssuer(bytes.Repeat([]byte{1}, 32), "test")
	testkit.Must(t, err)
	r := &rig{t: t, roots: x509.NewCertPool(), tasks: map[string]*listener{}}
	r.roots.AppendCertsFromPEM(issuer.Root())
	log := testkit.Quiet()
	log.SetLevel(logrus.InfoLevel)
	r.logged = logtest.NewLocal(log)
	r.Proxy = New(Config{
		MaxConnections: connections,
		Log:            log,
		Challenge:      func(_, path string) (string, bool) { return "answer", path == "/challenge" },
		Certificate: func(site string) *tls.Certificate {
			c, _ := issuer.Certificate(&tls.ClientHelloInfo{ServerName: site})
			return c
		},
		Dial: func(_ context.Context, task Task) (io.ReadWriteCloser, error) {
			if strings.HasPrefix(task.Attempt, "127.0.0.1:") { // a real server
				return net.Dial("tcp", task.Attempt)
			}
			if strings.HasPrefix(task.Attempt, "silent") {
				time.Sleep(holdTime * 2 / 3)
			}
			r.mu.Lock()
			defer r.mu.Unlock()
			if r.tasks[task.Attempt] == nil {
				return nil, errors.New("refused")
			}
			near, far := net.Pipe()
			r.tasks[task.Attempt].hand(far)
			return near, nil
		},
	})
	t.Cleanup(func() {
		ended, cancel := context.WithCancel(context.Background())
		cancel()
		r.Shutdown(ended)
	})
	return r
}

// task starts a task. Without a handler it answers with its name.
func (r *rig) task(name string, h http.HandlerFunc) {
	if h == nil {
		h = func(w http.ResponseWriter, req *http.Request) {
			body, _ := io.ReadAll(req.Body)
			fmt.Fprint(w, name, string(body))
		}
	}
	server, l := &http.Server{Handler: h, Protocols: new(http.Protocols)}, newListener()
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	go server.Serve(l)
	r.t.Cleanup(func() { server.Close() })
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tasks[name] = l
}

// to returns a route to the named tasks, each on a node of its name.
func to(path string, names ...string) Route {
	route := Route{Path: path, Job: "web", Runs: true}
	for _, name := range names {
		route.Tasks = append(route.Tasks, Task{Node: api.NodeID(name), Attempt: name, Port: 80})
	}
	return route
}

func (r *rig) set(sites ...Site) {
	r.Set(Table{
		Removed: slices.Collect(r.routing.Load().sites.Keys()),
		Sites:   sites, Trusted: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")},
		Gone:   func(id api.NodeID) bool { return id == r.gone },
		Silent: func(id api.NodeID) bool { return id == r.silent },
	})
}

// ready makes shop.test, without TLS, the only site.
func (r *rig) ready(names ...string) { r.set(Site{"shop.test", true, []Route{to("", names...)}}) }

type addressed struct {
	net.Conn
	from string
}

func (c addressed) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(c.from), 1234))
}

func (r *rig) dial(from string, secure bool) net.Conn {
	near, far := net.Pipe()
	r.Serve(addressed{far, from}, secure)
	r.t.Cleanup(func() { near.Close() })
	return near
}

func (r *rig) client(from string) *http.Client {
	return &http.Client{
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			TLSClientConfig: &tls.Config{RootCAs: r.roots}, ForceAttemptHTTP2: true,
			DialContext: func(_ context.Context, _, at string) (net.Conn, error) {
				return r.dial(from, strings.HasSuffix(at, "443")), nil
			},
		},
	}
}

// send returns status, Location and body of the answer to a request from an address. Header has names and values in turn.
func (r *rig) send(from, method, url string, body io.Reader, header ...string) string {
	req, err := http.NewRequest(method, url, body)
	testkit.Must(r.t, err)
	for i := 0; i < len(header); i += 2 {
		req.Header[header[i]] = []string{header[i+1]}
	}
	c := r.client(from)
	defer c.CloseIdleConnections()
	resp, err := c.Do(req)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	return strings.TrimSpace(fmt.Sprint(resp.StatusCode, " ", resp.Header.Get("Location"), string(text)))
}

const stranger, shop = "192.0.2.1", "http://shop.test/"

func (r *rig) get(url string) string { return r.send(stranger, "GET", url, nil) }

// later sends a request, and returns when all wait.
func (r *rig) later(method, body string) <-chan string {
	answer := make(chan string, 1)
	go func() { answer <- r.send(stranger, method, shop, strings.NewReader(body)) }()
	synctest.Wait()
	return answer
}

func (r *rig) is(what, got, want string) {
	r.t.Helper()
	if !strings.Contains(got, want) {
		r.t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

// virtual runs a test with a rig in virtual time.
func virtual(t *testing.T, connections int, test func(*testing.T, *rig)) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))) // when the root is valid
		t.Cleanup(func() { time.Sleep(time.Minute) })                       // for the last goroutines
		test(t, newRig(t, connections))
	})
}

func hang(_ http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	<-r.Context().Done()
}

func TestRoutes(t *testing.T) {
	virtual(t, 100, func(_ *testing.T, r *rig) {
		for _, name := range []string{"web", "api", "any"} {
			r.task(name, nil)
		}
		r.set(Site{"shop.test", false, []Route{to("", "web"), to("/api", "api"), {Path: "/stopped"}}},
			Site{"*.shop.test", false, []Route{to("/only", "any")}}, Site{"plain.test", true, []Route{to("", "web")}},
			Site{"www.shop.test", false, []Route{{Redirect: "shop.test"}}})
		for url, want := range map[string]string{
			"https://shop.test/": "200 web", "https://SHOP.test:443/api": "200 api", "https://shop.test/api/x": "200 api",
			"https://shop.test/apis": "200 web", "https://shop.test/stopped": "503", "https://a.shop.test/only": "200 any",
			"https://a.shop.test/": "404", "http://a.b.shop.test/only": "404", "https://other.test/": "unrecognized name",
			"http://shop.test./a%2Fb?c;d": "308 https://shop.test/a%2Fb?c;d", "http://shop.test//evil.test": "308 https://shop.test//evil.test",
			"http://www.shop.test/a?b": "308 https://shop.test/a?b", "http://plain.test/": "200 web", "https://plain.test/": "unrecognized name",
			"http://shop.test/challenge": "200 answer", "https://www.shop.test/challenge": "200 answer",
		} {
			r.is(url, r.get(url), want)
		}
		r.is("the counts", fmt.Sprint(r.Stats()["web"].ByClass), "[0 6 0 0 0]")
	})
}

func TestPathKeepsItsEscapes(t *testing.T) {
	for path, want := range map[string]string{"/a%2Fb": "/a%2Fb", "/a%2Fb|c": "/a%2Fb%7Cc", "/%2F\"ä[1]": "/%2F%22%C3%A4[1]"} {
		in := httptest.NewRequestWithContext(context.WithValue(t.Context(), exchangeKey{}, &exchange{route: new(route)}), "GET", path, nil)
		r := &httputil.ProxyRequest{In: in, Out: in.Clone(in.Context())}
		rewrite(r)
		if r.Out.URL.RequestURI() != want {
			t.Errorf("the task gets %s for %s, want %s", r.Out.URL.RequestURI(), path, want)
		}
	}
}

func TestClientsForgeNoHeaders(t *testing.T) {
	virtual(t, 100, func(_ *testing.T, r *rig) {
		r.task("web", func(w http.ResponseWriter, req *http.Request) {
			delete(req.Header, "User-Agent")
			delete(req.Header, "Accept-Encoding")
			fmt.Fprint(w, req.Host, " ", req.URL, " ", req.Header)
		})
		r.set(Site{"shop.test", false, []Route{to("", "web")}})
		forged := []string{"X-Forwarded-For", "6.6.6.6, 198.51.100.7, 10.0.0.2", "X-Real-Ip", "6.6.6.6", "X_Forwarded_For", "6.6.6.6",
			"X.Forwarded.For", "6.6.6.6", "X-Forwarded.Host", "evil", "X.Real.IP", "6.6.6.6", "x~forwarded+proto", "http",
			"Forwarded", "for=6.6.6.6", "X-Forwarded-Port", "1", "X-Forwarded-Host", "evil", "X-Forwarded-Proto", "https",
			"X-Forwarded-User", "admin", "Connection", "X-Real-Ip, X-Forwarded-For"}
		const rest = " X-Forwarded-Host:[shop.test] X-Forwarded-Port:[443] X-Forwarded-Proto:[https]"
		r.is("a stranger", r.send(stranger, "GET", "https://shop.test/a?b;c", nil, forged[:len(forged)-2]...),
			"200 shop.test /a?b;c map[X-Forwarded-For:[192.0.2.1]"+rest+" X-Real-Ip:[192.0.2.1]]")
		r.is("a stranger without TLS", r.send(stranger, "GET", shop, nil, forged...), "308")
		r.is("a trusted proxy", r.send("10.0.0.1", "GET", shop, nil, forged...),
			"map[X-Forwarded-For:[198.51.100.7, 10.0.0.2, 10.0.0.1]"+strings.Replace(rest, "443", "1", 1)+
				" X-Forwarded-User:[admin] X-Real-Ip:[198.51.100.7]]")
	})
}

func FuzzClient(f *testing.F) {
	f.Add("198.51.100.7, [::1]:80,10.0.0.2", "http, https", "Shop.test.:443", "/api/x")
	trusted := []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}
	table := routing{sites: index.MapOf(map[string]*site{"*.test": {routes: []*route{{Path: "/api"}}}})}
	f.Fuzz(func(t *testing.T, chain, proto, host, path string) {
		header := http.Header{"X-Forwarded-For": {chain}, "X-Forwarded-Proto": {proto}, "Forwarded": {proto}}
		r := &http.Request{RemoteAddr: "192.0.2.1:1", Header: header}
		if c := clientOf(r, trusted); c.chain != stranger || c.https {
			t.Errorf("a stranger is believed: %+v", c)
		}
		r.RemoteAddr = "10.0.0.1:1"
		if c := clientOf(r, trusted); !c.address.IsValid() || !strings.HasPrefix(c.chain, c.address.String()) {
			t.Errorf("behind a proxy, the client is %+v", c)
		}
		if table.site(host).route(path) != nil && (!api.ValidDomainName(hostName(host)) || !strings.HasPrefix(path+"/", "/api/")) {
			t.Errorf("%q and %q have a route", host, path)
		}
	})
}

func TestFewestOpenRequests(t *testing.T) {
	virtual(t, 100, func(_ *testing.T, r *rig) {
		r.task("slow", hang)
		r.task("fast", nil)
		r.task("next", nil)
		r.ready("slow")
		r.later("GET", "")
		r.ready("slow", "fast")
		for range 20 {
			r.is("beside a busy task", r.get(shop), "200 fast")
			synctest.Wait()
		}
		r.ready("next")
		r.is("when it is no longer ready", r.get(shop), "200 next")
	})
}

func TestRequestWaitsForATask(t *testing.T) {
	virtual(t, 100, func(t *testing.T, r *rig) {
		r.task("web", nil)
		r.ready()
		answer := r.later("POST", " with its body")
		time.Sleep(holdTime / 2)
		r.ready("refuses")
		time.Sleep(holdTime / 4)
		r.ready("refuses", "web")
		r.is("when one is ready in time", <-answer, "200 web with its body")
		for _, names := range [][]string{nil, {"refuses"}} {
			r.ready(names...)
			began := time.Now()
			r.is("when none is", r.get(shop), "503")
			if time.Since(began) != holdTime {
				t.Errorf("it has waited for %s, want %s", time.Since(began), holdTime)
			}
		}
	})
}

func TestRequestOutlastsDialsToADeadMachine(t *testing.T) {
	virtual(t, 100, func(_ *testing.T, r *rig) {
		r.task("web", nil)
		r.ready("silent1", "silent2", "web")
		for range 20 { // chance decides on the order
			r.is("POST", <-r.later("POST", ""), "200 web")
			time.Sleep(holdTime) // the failures are forgotten
		}
	})
}

func TestOnlyReadsAreRepeated(t *testing.T) {
	virtual(t, 100, func(t *testing.T, r *rig) {
		r.task("dies", hang)
		r.task("web", nil)
		r.ready("dies")
		read, write := r.later("GET", ""), r.later("POST", "")
		r.ready("web")
		time.Sleep(time.Hour)
		if len(read)+len(write) > 0 {
			t.Error("a request has ended since its task was no longer ready")
		}
		r.gone = "dies"
		r.ready("web")
		r.is("GET", <-read, "200 web")
		r.is("POST", <-write, "502")

		crashes := 0
		r.task("crashes", func(http.ResponseWriter, *http.Request) { crashes++; panic(http.ErrAbortHandler) })
		r.ready("crashes")
		r.is("a GET that crashes each task", r.get(shop), "502")
		if crashes != 2 {
			t.Errorf("it was sent %d times, want 2", crashes)
		}
	})
}

func TestOnlyReadsLeaveASilentNode(t *testing.T) {
	virtual(t, 100, func(t *testing.T, r *rig) {
		r.task("stalls", func(w http.ResponseWriter, _ *http.Request) {
			time.Sleep(3 * time.Second)
			_, _ = io.WriteString(w, "late")
		})
		r.task("web", nil)
		r.ready("stalls")
		read, write := r.later("GET", ""), r.later("POST", "")

		r.silent = "stalls"
		r.ready("web")
		r.is("GET", <-read, "200 web")
		r.is("POST", <-write, "200 late")

		r.ready("stalls")
		read = r.later("GET", "")
		r.ready("stalls", "web")
		r.is("GET for a task that stays ready, as one with data does", <-read, "200 late")
	})
}

// echo answers each line of the body at once, and ends with a trailer.
func echo(w http.ResponseWriter, r *http.Request) {
	control := http.NewResponseController(w)
	_, _ = control.EnableFullDuplex(), control.Flush()
	for lines := bufio.NewScanner(r.Body); lines.Scan(); _ = control.Flush() {
		fmt.Fprintln(w, r.Proto, lines.Text())
	}
	w.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
}

func TestStreams(t *testing.T) {
	virtual(t, 100, func(t *testing.T, r *rig) {
		r.task("web", echo)
		grpc := to("", "web")
		grpc.H2C = true
		r.set(Site{"grpc.test", false, []Route{grpc}}, Site{"shop.test", true, []Route{to("", "web")}})
		for url, tt := range map[string]struct {
			pause time.Duration
			proto string
		}{"https://grpc.test/": {time.Hour, "HTTP/2.0"}, shop: {stallTime - time.Second, "HTTP/1.1"}} {
			body, writer := io.Pipe()
			go fmt.Fprintln(writer, "first")
			resp, err := r.client(stranger).Post(url, "application/grpc", body)
			testkit.Must(t, err)
			lines := bufio.NewReader(resp.Body)
			for _, want := range []string{"first", "more", "more", "more"} {
				line, _ := lines.ReadString('\n')
				r.is(url, line, tt.proto+" "+want)
				time.Sleep(tt.pause)
				fmt.Fprintln(writer, "more")
			}
			writer.Close()
			_, err = io.ReadAll(lines)
			r.is("the end of "+url, fmt.Sprint(err, resp.Trailer), "<nil> map[Grpc-Status:[0]]")
			resp.Body.Close()
		}
	})
}

func TestUpgradeOutlastsAllLimits(t *testing.T) {
	virtual(t, 100, func(t *testing.T, r *rig) {
		r.task("web", func(w http.ResponseWriter, _ *http.Request) {
			c, _, _ := http.NewResponseController(w).Hijack()
			defer c.Close()
			fmt.Fprint(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
			_, _ = io.Copy(c, c)
		})
		r.ready("web")
		c := r.dial(stranger, false)
		fmt.Fprint(c, "GET / HTTP/1.1\r\nHost: shop.test\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
		in := bufio.NewReader(c)
		resp, err := http.ReadResponse(in, nil)
		testkit.Must(t, err)
		defer resp.Body.Close()
		time.Sleep(24 * time.Hour)
		fmt.Fprintln(c, "ping")
		line, _ := in.ReadString('\n')
		r.is("after a day", fmt.Sprint(resp.StatusCode, " ", line), "101 ping")
	})
}

func TestStrangersHoldNothingForLong(t *testing.T) {
	const post = "POST %s HTTP/1.1\r\nHost: %s\r\nContent-Length: 100\r\n\r\nslow"
	for name, tt := range map[string]struct {
		secure bool
		sends  string
		within time.Duration
	}{
		"no handshake":     {true, "", headerTime},
		"no request":       {false, "", headerTime},
		"half a preface":   {false, "PRI * HTTP/2.0\r\n", headerTime},
		"half a header":    {false, "GET / HTTP/1.1\r\nHost:", headerTime},
		"a huge header":    {false, "GET / HTTP/1.1\r\nHost: " + strings.Repeat("x", 2*maxHeader), 0},
		"no next request":  {false, "GET / HTTP/1.1\r\nHost: shop.test\r\n\r\n", idleTime},
		"a stalled upload": {false, fmt.Sprintf(post, "/", "shop.test"), stallTime + headerTime},
		"one for no site":  {false, fmt.Sprintf(post, "/", "other.test"), headerTime},
	} {
		virtual(t, 100, func(t *testing.T, r *rig) {
			r.task("web", nil)
			r.ready("web")
			c := r.dial(stranger, tt.secure)
			go io.WriteString(c, tt.sends)
			testkit.Must(t, c.SetReadDeadline(time.Now().Add(tt.within+time.Second)))
			if _, err := io.ReadAll(c); err != nil {
				t.Errorf("%s: the connection is open after %s: %v", name, tt.within, err)
			}
		})
	}
}

func TestFloodLeavesRoomForOthers(t *testing.T) {
	virtual(t, 10, func(t *testing.T, r *rig) {
		r.task("web", nil)
		r.ready("web")
		var flood []net.Conn
		for i := range 100 {
			flood = append(flood, r.dial(fmt.Sprintf("2001:db8::%x", i), false))
		}
		r.is("another client", r.get(shop), "200 web")
		synctest.Wait()
		open := 0
		for _, c := range flood {
			if c.SetDeadline(time.Time{}) == nil {
				open++
			}
		}
		if open != 9 {
			t.Errorf("one network has %d connections, want 9 of the 10", open)
		}
	})
}

func TestShutdownFinishesRequests(t *testing.T) {
	virtual(t, 100, func(_ *testing.T, r *rig) {
		r.task("web", func(http.ResponseWriter, *http.Request) { time.Sleep(2 * time.Second) })
		r.ready("web")
		open, fresh := r.later("POST", ""), r.dial(stranger, false)
		go r.Shutdown(context.Background())
		time.Sleep(firstRequestTime / 2)
		fmt.Fprint(fresh, "GET / HTTP/1.1\r\nHost: shop.test\r\n\r\n")
		answer, _ := io.ReadAll(fresh)
		r.is("a request that had not begun", string(answer), "200 OK")
		r.is("one that had", <-open, "200")
	})
}
