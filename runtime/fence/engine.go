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

// errConflict is the engine's answer if a container is in the wrong state for a call: it does not run, or is paused or resumed already.
var errConflict = errors.New("the docker engine reports that the container is not running")

// post asks the container's engine to apply a verb to it, such as "pause". It is no error if the container has ended, or is paused or
// resumed already.
func (c Container) post(verb string) error {
	if err := c.ask(verb); !errors.Is(err, errConflict) {
		return err
	}
	return nil
}

// ask asks the container's engine to apply a verb to it, such as "kill". It returns errConflict if the container is in the wrong state
// for that, and nil if it was removed.
func (c Container) ask(verb string) error {
	if c.Engine == "" {
		return errors.New("the agent cannot access the container's cgroup or the docker engine's socket")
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
		return fmt.Errorf("the docker engine returned %s: %s", r.Status, text)
	}
	return nil
}
