package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"time"
)

// rows writes how many rows a file has, and the time of the last one in Unix ms. Then it adds a row about every 10 ms, each with its
// number and time, until the process ends. It fails if a row is missing or not whole.
func rows(path string) error {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	n, last := 0, int64(0)
	for {
		var number int
		_, err := fmt.Fscanf(f, "%d %d\n", &number, &last)
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			break
		}
		if err != nil {
			return fmt.Errorf("after row %d: %w", n, err)
		}
		if number != n+1 {
			return fmt.Errorf("row %d follows row %d", number, n)
		}
		n++
	}
	fmt.Println("found", n, last)
	for {
		n++
		if _, err := fmt.Fprintln(f, n, time.Now().UnixMilli()); err != nil {
			return err
		}
		<-time.After(10 * time.Millisecond)
	}
}
