package httpproxy

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
)

const getShop = "GET / HTTP/1.1\r\nHost: shop.test\r\n\r\n"

func TestSlowAnswerIsPassedOnAsItComes(t *testing.T) {
	for _, url := range []string{shop, "https://secure.test/"} {
		virtual(t, 100, func(t *testing.T, r *rig) {
			r.task("web", func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Length", "3")
				for range 3 {
					_ = http.NewResponseController(w).Flush()
					time.Sleep(time.Second)
					fmt.Fprint(w, "x")
				}
			})
			r.set(Site{"shop.test", true, []Route{to("", "web")}}, Site{"secure.test", false, []Route{to("", "web")}})
			began := time.Now()
			resp, err := r.client(stranger).Get(url)
			testkit.Must(t, err)
			defer resp.Body.Close()
			times := []time.Duration{time.Since(began)}
			for range resp.ContentLength {
				_, err := io.ReadFull(resp.Body, make([]byte, 1))
				testkit.Must(t, err)
				times = append(times, time.Since(began))
			}
			r.is("the header and each byte of "+url, fmt.Sprint(times), "[10ms 1s 2s 3s]")
		})
	}
}

// answerWith makes shop.test a site whose task sends text for a request, and then closes the connection.
func (r *rig) answerWith(text string) {
	r.rawTask("web", func(c net.Conn) {
		_, _ = http.ReadRequest(bufio.NewReader(c))
		fmt.Fprint(c, text)
	})
	r.ready("web")
}

func TestOrdinaryAnswerTakesOneWrite(t *testing.T) {
	for _, rest := range []string{"Content-Length: 5\r\n\r\nwhole", "Transfer-Encoding: chunked\r\n\r\n5\r\nwhole\r\n0\r\n\r\n"} {
		virtual(t, 100, func(t *testing.T, r *rig) {
			r.answerWith("HTTP/1.1 200 OK\r\n" + rest)
			c, buf := r.dial(stranger, false), make([]byte, 1000)
			fmt.Fprint(c, getShop)
			n, err := c.Read(buf) // a pipe joins no writes
			testkit.Must(t, err)
			r.is("the first write", string(buf[:n]), "\r\n\r\nwhole")
		})
	}
}

func TestBrokenAnswerStaysBroken(t *testing.T) {
	for _, rest := range []string{"Content-Length: 8\r\n\r\nhalf", "Transfer-Encoding: chunked\r\n\r\n8\r\nhalf"} {
		virtual(t, 100, func(t *testing.T, r *rig) {
			r.answerWith("HTTP/1.1 200 OK\r\n" + rest)
			resp, err := r.client(stranger).Get(shop)
			testkit.Must(t, err)
			defer resp.Body.Close()
			text, err := io.ReadAll(resp.Body)
			r.is(rest, fmt.Sprintf("%s, %v", text, err), "half, unexpected EOF")
		})
	}
}

func TestAnswerGetsNoType(t *testing.T) {
	for _, before := range []string{"", "HTTP/1.1 100 Continue\r\n\r\n", "HTTP/1.1 103 Early Hints\r\nLink: </a.css>\r\n\r\n"} {
		virtual(t, 100, func(t *testing.T, r *rig) {
			r.answerWith(before + "HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\n<html>")
			got := r.raw(getShop)
			if !strings.HasPrefix(got, before+"HTTP/1.1 200") || strings.Contains(got, "Content-Type") {
				t.Errorf("got %q, want %q and then an answer without a type", got, before)
			}
		})
	}
}

// raw sends text to port 80, and returns all that comes until the proxy closes the connection.
func (r *rig) raw(text string) string {
	c := r.dial(stranger, false)
	go io.WriteString(c, text)
	got, _ := io.ReadAll(c)
	return string(got)
}

func TestHTTP2WithoutTLS(t *testing.T) {
	virtual(t, 100, func(t *testing.T, r *rig) {
		r.task("web", func(w http.ResponseWriter, req *http.Request) {
			time.Sleep(time.Hour)
			fmt.Fprint(w, req.Proto, " ", req.Header["X-Forwarded-Proto"], req.Header["Upgrade"])
		})
		r.readyH2C("web")
		c, protocols := r.client(stranger), new(http.Protocols)
		protocols.SetUnencryptedHTTP2(true)
		c.Transport.(*http.Transport).Protocols = protocols
		resp, err := c.Get(shop)
		testkit.Must(t, err)
		defer resp.Body.Close()
		text, _ := io.ReadAll(resp.Body)
		r.is("with prior knowledge", resp.Proto+" "+string(text), "HTTP/2.0 HTTP/2.0 [http] []")

		upgrade := []string{"Connection", "Upgrade", "Upgrade", "h2c"}
		r.is("an upgrade", r.send(stranger, "GET", shop, nil, upgrade...), "200 HTTP/2.0 [http] []")
		r.ready("web")
		r.is("an upgrade for a task with HTTP/1", r.send(stranger, "GET", shop, nil, upgrade...), "200 HTTP/1.1 [http] []")
	})
}

func TestCloseAfterAnswers(t *testing.T) {
	virtual(t, 100, func(_ *testing.T, r *rig) {
		r.task("web", func(http.ResponseWriter, *http.Request) { time.Sleep(2 * time.Second) })
		r.ready("web")
		time.AfterFunc(time.Second, r.CloseAfterAnswers)
		r.is("a request that was open", r.raw(getShop), "Connection: close")
		r.is("one for no site", r.raw("GET / HTTP/1.1\r\nHost: other.test\r\n\r\n"), "Connection: close")
	})
}

func TestShutdownWaitsForWebSockets(t *testing.T) {
	const upgrade = "Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n"
	for _, limit := range []time.Duration{time.Minute, 24 * time.Hour} {
		virtual(t, 100, func(t *testing.T, r *rig) {
			r.rawTask("web", func(c net.Conn) {
				_, _ = http.ReadRequest(bufio.NewReader(c))
				fmt.Fprint(c, "HTTP/1.1 101 Switching Protocols\r\n"+upgrade)
				_, _ = io.Copy(c, c)
			})
			r.ready("web")
			r.CloseAfterAnswers()
			c := r.dial(stranger, false)
			fmt.Fprint(c, "GET / HTTP/1.1\r\nHost: shop.test\r\n"+upgrade)
			resp, err := http.ReadResponse(bufio.NewReader(c), nil)
			testkit.Must(t, err)
			defer resp.Body.Close()
			r.is("Connection", fmt.Sprint(resp.Header["Connection"]), "[Upgrade]")
			time.AfterFunc(time.Hour, func() { c.Close() })
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			defer cancel()
			began := time.Now()
			r.Shutdown(ctx)
			if got, want := time.Since(began), min(limit, time.Hour); got != want {
				t.Errorf("Shutdown took %s, want %s", got, want)
			}
		})
	}
}
