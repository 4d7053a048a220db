package fence

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"
)

// errConflict is the answer of an engine about a container that does not run, or that somebody has paused or resumed.
var errConflict = errors.New("its engine answers that it does not run")

// post asks the engine of a container to do something with it. It is no error if the container has ended, or is paused or resumed already.
func (c Container) post(verb string) error {
	if err := c.ask(verb); !errors.Is(err, errConflict) {
		return err
	}
	return nil
}

// ask is like post, but returns errConflict in these cases, unless the container was removed.
func (c Container) ask(verb string) error {
	if c.Engine == "" {
		return errors.New("this agent sees neither its cgroup nor the socket of its engine")
	}
	client := http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", c.Engine)
		},
	}}
	r, err := client.Post("http://engine/containers/"+c.ID+"/"+verb, "", nil)
	if err != nil {
		return err
	}
	defer r.Body.Close()
	switch {
	case r.StatusCode == http.StatusConflict:
		return errConflict
	case r.StatusCode >= http.StatusBadRequest && r.StatusCode != http.StatusNotFound:
		text, _ := io.ReadAll(io.LimitReader(r.Body, 500))
		if bytes.Contains(text, []byte("is not paused")) { // Docker takes that for an error of its own
			return errConflict
		}
		return fmt.Errorf("its engine answers %s: %s", r.Status, text)
	}
	return nil
}
