// Command witness is a task that records when it runs. It appends lines to a file of its own in DIR: first its identity, and then a
// word and the time, every 20 ms and when it exits.
//
//	witness DIR serve     run until stopped
//	witness DIR work N    complete N milliseconds after the gate is open
//	witness DIR open      open the gate
//	witness DIR await N   complete once N other witnesses have shown that they run
//	witness DIR web PORT  answer HTTP requests; once the gate is open, refuse three of them slowly
//	witness DIR refused   open the gate, and complete once these three requests are refused
package main

import (
	"fmt"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"
)

const beat = 20 * time.Millisecond

var log *os.File

func main() {
	stopped := make(chan os.Signal, 1)
	signal.Notify(stopped, syscall.SIGTERM)

	must(os.Chdir(os.Args[1]))
	var err error
	log, err = os.CreateTemp(".", "*.log")
	must(err)
	must(log.Chmod(0o644))
	_, updated := os.LookupEnv("EXPERIMENT_STEP")
	record(fmt.Sprintln(os.Getenv("ORCH_TASK"), os.Getenv("ORCH_EPOCH"), os.Getenv("ORCH_NODE"), updated) + "runs")

	completed := make(chan struct{})
	go func() {
		number, _ := strconv.Atoi(os.Args[len(os.Args)-1])
		act(os.Args[2], number)
		close(completed)
	}()
	for {
		select {
		case <-time.After(beat):
			record("runs")
		case <-completed:
			record("completed")
			return
		case <-stopped:
			record("stopped")
			os.Exit(143)
		}
	}
}

func act(role string, number int) {
	switch role {
	case "serve":
		select {}
	case "work":
		await(func() bool { return exists("gate") })
		time.Sleep(time.Duration(number) * time.Millisecond)
	case "open":
		create("gate")
	case "await":
		before := sizes()
		await(func() bool {
			grown := 0
			for name, size := range sizes() {
				if size > before[name] && name != filepath.Base(log.Name()) {
					grown++
				}
			}
			return grown >= number
		})
	case "web":
		var requests atomic.Int32
		must(http.ListenAndServe(fmt.Sprint("127.0.0.1:", number), http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if !exists("gate") {
				return
			}
			if n := requests.Add(1); n <= 3 {
				time.Sleep(300 * time.Millisecond)
				w.WriteHeader(http.StatusForbidden)
				create(fmt.Sprint("refused", n))
			}
		})))
	case "refused":
		create("gate")
		await(func() bool { return exists("refused3") })
	}
}

func record(word string) {
	_, err := fmt.Fprintln(log, word, time.Now().UnixMicro())
	must(err)
}

// sizes returns the sizes of all witnesses' files.
func sizes() map[string]int64 {
	names, err := filepath.Glob("*.log")
	must(err)
	all := map[string]int64{}
	for _, name := range names {
		info, err := os.Stat(name)
		must(err)
		all[name] = info.Size()
	}
	return all
}

func await(holds func() bool) {
	for !holds() {
		time.Sleep(beat)
	}
}

func create(name string) { must(os.WriteFile(name, nil, 0o644)) }

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
