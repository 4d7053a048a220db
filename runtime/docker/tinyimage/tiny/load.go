package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/runtime/docker/tinyimage/loadgen"
)

const (
	loadRate    = 50               // requests a second
	loadTimeout = 15 * time.Second // after which a request has failed; longer than a node holds one back
)

// sendLoad requests url with GET and POST in turn until standard input ends. It writes a line when it begins, and a loadgen.Result as JSON at
// the end. Each request has a new connection, on which the client repeats nothing.
func sendLoad(url string) error {
	client := &http.Client{Timeout: loadTimeout, Transport: &http.Transport{DisableKeepAlives: true}}
	result := runUntilEOF(loadRate, func(number int) error {
		if number%2 == 0 {
			return checkAnswer(client.Get(url))
		}
		return checkAnswer(client.Post(url, "text/plain", strings.NewReader("hello")))
	})
	return json.NewEncoder(os.Stdout).Encode(result)
}

// runUntilEOF writes a line, and then sends requests until standard input ends.
func runUntilEOF(perSecond int, request func(number int) error) loadgen.Result {
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		defer stop()
		_, _ = io.Copy(io.Discard, os.Stdin) // an error is an end too
	}()
	fmt.Println("sending")
	return loadgen.Run(ctx, perSecond, request)
}

// checkAnswer reads an answer, and fails unless it is whole and has the status 200.
func checkAnswer(resp *http.Response, err error) error {
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s: %.100q", resp.Request.Method, resp.Status, text)
	}
	return err
}
