package main

// This file has the habits of real clients: pools of connections, and idle WebSockets.

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/coder/websocket"
)

const (
	visitRate    = 14 // requests a second: too many for one task at /serial, but not for two
	visitTimeout = 5 * time.Second
	poolSize     = 12
	idleSockets  = 160
)

// newPool returns a transport for each connection of a pool.
func newPool() (pool []*http.Transport) {
	for range poolSize {
		pool = append(pool, &http.Transport{MaxConnsPerHost: 1})
	}
	return pool
}

// visit is like sendLoad, but uses the transports in turn, and counts the answers of each task.
func visit(url string, transports []*http.Transport) error {
	var mu sync.Mutex // guards answers
	answers := map[string]int{}
	request := func(number int) error {
		client := http.Client{Timeout: visitTimeout, Transport: transports[number%len(transports)]}
		resp, err := client.Get(url)
		if err != nil {
			return err
		}
		defer resp.Body.Close()

		var task string
		_, _ = fmt.Fscan(resp.Body, &task) // checkAnswer reports a broken body
		mu.Lock()
		answers[task]++
		mu.Unlock()
		return checkAnswer(resp, nil)
	}

	// A pool connects before the load begins.
	for number := range transports {
		if err := request(number); err != nil {
			return err
		}
	}

	result := runUntilEOF(visitRate, request)
	result.Answers = answers
	return json.NewEncoder(os.Stdout).Encode(result)
}

// openIdleSockets opens WebSockets that stay open until the program exits.
func openIdleSockets(url string) error {
	for range idleSockets {
		socket, _, err := websocket.Dial(context.Background(), url, nil) //nolint:bodyclose // the socket owns the body
		if err != nil {
			return err
		}
		socket.CloseRead(context.Background()) // its reader keeps the socket from being collected
	}
	return nil
}
