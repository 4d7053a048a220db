package httpproxy

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"testing"
)

const front = "10.0.0.1" // a trusted proxy

func TestTrustedProxyNeedsNoServerName(t *testing.T) {
	virtual(t, 100, func(_ *testing.T, r *rig) {
		r.task("web", nil)
		r.set(Site{"a.test", true, nil}, Site{"b.test", false, nil}, Site{"shop.test", false, []Route{to("", "web")}})
		for from, want := range map[string]string{front: "\r\n\r\nweb", stranger: "unrecognized name"} {
			c := tls.Client(r.dial(from, true), &tls.Config{InsecureSkipVerify: true})
			fmt.Fprint(c, getShop)
			text, err := io.ReadAll(c)
			r.is(from, fmt.Sprint(string(text), err), want)
		}
	})
}

func TestTaskLearnsWhatTheClientUsed(t *testing.T) {
	virtual(t, 100, func(_ *testing.T, r *rig) {
		r.task("web", func(w http.ResponseWriter, req *http.Request) {
			fmt.Fprint(w, req.Header["X-Real-Ip"], req.Header["X-Forwarded-Proto"], req.Header["X-Forwarded-Port"])
		})
		r.set(Site{"shop.test", false, []Route{to("", "web")}}, Site{"plain.test", true, []Route{to("", "web")}})
		for _, tt := range []struct {
			from, url, want string
			header          []string
		}{
			{stranger, "https://shop.test:8443/", "[192.0.2.1] [https] [8443]", nil},
			{stranger, "http://plain.test:8080/", "[192.0.2.1] [http] [8080]", []string{"X-Forwarded-Port", "1"}},
			{stranger, shop, "308", []string{"Forwarded", "proto=https"}},
			{front, shop, "[https] [8443]", []string{"X-Forwarded-Proto", "https", "X-Forwarded-Port", "1, 8443"}},
			{front, shop, "[https] [443]", []string{"X-Forwarded-Proto", "https", "X-Forwarded-Port", "70000"}},
			{front, shop, "[2001:db8::1] [https] [8443]", []string{"Forwarded", `For="[2001:db8::1]";proto=https;host="shop.test:8443"`}},
			{front, shop, "[192.0.2.7] [https]", []string{"Forwarded", `for="6.6.6.6, for=192.0.2.7;proto=https, for=10.0.0.2;proto=http`}},
			{front, shop, "[192.0.2.7] [https]", []string{"Forwarded", `for=192.0.2.7;host="shop.test:;for=6.6.6.6;\"";proto=https`}},
			{front, shop, "[10.0.0.1] [https]", []string{"Forwarded", "for=_hidden;proto=https"}},
			{front, shop, "[192.0.2.7] [https]", []string{"X-Forwarded-For", "192.0.2.7", "Forwarded", "for=6.6.6.6;proto=https"}},
			{front, shop, "308", []string{"X-Forwarded-Proto", "http", "Forwarded", "proto=https"}},
		} {
			r.is(fmt.Sprint(tt.url, tt.header), r.send(tt.from, "GET", tt.url, nil, tt.header...), tt.want)
		}
	})
}
