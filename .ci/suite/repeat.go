package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"time"
)

// Runs of a virtual-time test differ, so one pass says little about a new one. This file repeats such tests for make preflight.

// isVirtual reports whether t runs in virtual time.
func isVirtual(t test) bool {
	starters := []string{"synctest.Test", "rapid.SyncTest", "peertest.Test", "clitest.InTime", "clitest.Waited"}
	return slices.ContainsFunc(starters, func(name string) bool { return t.uses[name] })
}

// isEdited reports whether the function of t is new or has changed since a commit.
func isEdited(t test, commit string) bool {
	current, err := os.ReadFile(t.file)
	if err != nil {
		return true
	}
	before, err := exec.Command("git", "show", commit+":"+t.file).Output()
	return err != nil || !bytes.Contains(before, current[t.begin:t.end])
}

// repeatWithin runs the tests of the groups up to count times each, and prints how often. The packages share the time limit, so
// that a slow test leaves time for the others.
func repeatWithin(ctx context.Context, r *report, chosen []group, tests []test, count int, limit time.Duration) {
	type batch struct {
		group int // in chosen
		pkg   string
	}
	var batches []batch
	for i, g := range chosen {
		for _, t := range tests {
			if b := (batch{i, t.pkg}); !t.excluded && t.group == g.name && !slices.Contains(batches, b) {
				batches = append(batches, b)
			}
		}
	}

	end := time.Now().Add(limit)
	for i, b := range batches {
		g := chosen[b.group]
		g.cached = false
		g.background = false
		wanted := func(t test) bool { return !t.excluded && t.group == g.name && t.pkg == b.pkg }
		share := time.Until(end) / time.Duration(len(batches)-i)

		// An interrupted test could not clean up, so each round is sized to end in time.
		began := time.Now()
		done := 0
		for runs := 1; runs > 0 && ctx.Err() == nil; runs = nextRound(count, done, time.Since(began), share) {
			runGroup(ctx, r, g, tests, wanted, runs)
			done += runs
		}
		fmt.Printf("== %s: ran %d tests %d of %d times\n", b.pkg, len(filter(tests, wanted)), done, count)
	}
}

// nextRound returns how many of the remaining runs fit into the limit, judging by the time that the finished ones took.
func nextRound(count, done int, took, limit time.Duration) int {
	perRun := max(took/time.Duration(done), time.Millisecond)
	return max(0, min(count-done, int((limit-took)/perRun)))
}
