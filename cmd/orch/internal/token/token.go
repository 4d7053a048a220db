// Package token finds the tokens of a cluster: in flags, files and the environment,
// or by asking for one on the terminal.
package token

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/term"

	"github.com/exitae337/orchestergo/api/text"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/peer/identity"
)

var (
	// joinToken matches join tokens, also mistyped ones and those of other releases.
	joinToken = regexp.MustCompile(`(?i)orch-join-[0-9]+-[\w-]*`)
	// assignment matches a token in a file of variables.
	assignment = regexp.MustCompile(`(?m)^[ \t]*(?:export[ \t]+)?ORCH_TOKEN[ \t]*=(.*)$`)
)

// A Source is where a join token may come from.
type Source struct {
	File     string // --token-file; "-" is Stdin
	Value    string // --token
	Getenv   func(string) string
	Stdin    io.Reader
	Terminal bool // Stdin is a terminal, on which the user can be prompted
	Stderr   io.Writer
}

// Join returns the join token: from a flag, the environment or the terminal, in this
// order. It is a usage error if there is none.
func (s Source) Join(ctx context.Context) (token string, err error) {
	file := s.File
	if file == "" && s.Value == "" {
		file = s.Getenv("ORCH_TOKEN_FILE")
	}
	switch {
	case file == "-":
		token, err = find(text.Read(s.Stdin))
		if err == nil && token == "" {
			return "", errors.New("no token found on standard input")
		}
		return token, readFrom("standard input", err)
	case s.File != "":
		token, err = readFile(file)
		return token, readFrom("--token-file", err)
	case s.Value != "":
		output.ReportTo(s.Stderr).Warnf("a token on the command line is visible in ps and the shell history; prefer --token-file")
		token, err = find(text.Decode([]byte(s.Value)))
		return token, readFrom("--token", err)
	case file != "", s.Getenv("ORCH_TOKEN") != "":
		return fromEnvironment(s.Getenv)
	case s.Terminal:
		token, err = s.prompt(ctx)
	}
	if err == nil && token == "" {
		err = exit.Usagef("a join token is required; run orch token on a node, and pass the token with --token-file, ORCH_TOKEN_FILE or ORCH_TOKEN")
	}
	return token, err
}

// ForAPI returns the token of the environment for the API, or "". If that is a join
// token, it returns the API token derived from it: the join token itself is not sent,
// since whoever overheard it could join the cluster.
func ForAPI(getenv func(string) string) (string, error) {
	token, err := fromEnvironment(getenv)
	return derive("the environment", token, err)
}

// ReadForAPI is like [ForAPI] for the token in the file of --token-file, where "-" is stdin. The file has to have one.
func ReadForAPI(file string, stdin io.Reader) (token string, err error) {
	if file == "-" {
		token, err = find(text.Read(stdin))
	} else {
		token, err = readFile(file)
	}
	if err == nil && token == "" {
		err = errors.New("no token found")
	}
	return derive("--token-file", token, readFrom("--token-file", err))
}

// derive returns the token for the API that belongs to a token, which was read from source with err.
func derive(source, token string, err error) (string, error) {
	if err != nil || !joinToken.MatchString(token) {
		return token, err
	}
	secret, err := identity.ParseToken(token)
	if err != nil {
		return "", fmt.Errorf("cannot use the token from %s: %w", source, err)
	}
	return secret.APIToken(), nil
}

func fromEnvironment(getenv func(string) string) (string, error) {
	if name := getenv("ORCH_TOKEN_FILE"); name != "" {
		token, err := readFile(name)
		return token, readFrom("ORCH_TOKEN_FILE", err)
	}
	token, err := find(text.Decode([]byte(getenv("ORCH_TOKEN"))))
	return token, readFrom("ORCH_TOKEN", err)
}

// readFrom adds to err where the token was read from.
func readFrom(source string, err error) error {
	if err != nil {
		return fmt.Errorf("cannot read the token from %s: %w", source, err)
	}
	return nil
}

func readFile(name string) (string, error) {
	token, err := find(text.ReadFile(name))
	switch {
	case err == nil:
		return token, nil
	case joinToken.MatchString(name): // which an error must not repeat
		return "", errors.New("expected a file name, but got a token")
	}
	return "", fmt.Errorf("%s: %w", name, err)
}

// find extracts the token from a text that somebody has saved, typed or pasted. The token may be in quotes or follow ORCH_TOKEN=,
// and a join token may stand between other words. The arguments are the results of a function of package text; err is passed
// through.
func find(saved string, err error) (string, error) {
	if err != nil {
		return "", err
	}
	found := joinToken.FindAllString(saved, -1)
	slices.Sort(found)
	found = slices.Compact(found)
	switch len(found) {
	case 0:
	case 1:
		return found[0], nil
	default:
		return "", fmt.Errorf("found %d join tokens; keep only the token for this cluster", len(found))
	}
	if line := assignment.FindStringSubmatch(saved); line != nil {
		saved = line[1]
	}
	saved = strings.TrimSpace(saved)
	for _, quote := range []string{`"`, `'`} {
		if inner, ok := strings.CutPrefix(saved, quote); ok && strings.HasSuffix(inner, quote) {
			return strings.TrimSpace(strings.TrimSuffix(inner, quote)), nil
		}
	}
	return saved, nil
}

// prompt asks for the token on the terminal, without showing it, until ctx ends.
func (s Source) prompt(ctx context.Context) (string, error) {
	f, ok := s.Stdin.(*os.File)
	if !ok {
		return "", nil
	}
	fd := int(f.Fd())
	before, err := term.GetState(fd)
	if err != nil {
		return "", readFrom("the terminal", err)
	}
	output.Prompt(s.Stderr, "join token: ")
	defer output.Verbatim(s.Stderr, "\n")
	var typed []byte
	done := make(chan error, 1)
	go func() {
		var err error
		typed, err = term.ReadPassword(fd)
		done <- err
	}()
	select {
	case err = <-done:
	case <-ctx.Done(): // the goroutine reads on, and ends with the process
		return "", errors.Join(ctx.Err(), term.Restore(fd, before))
	}
	if err != nil {
		return "", readFrom("the terminal", err)
	}
	return find(text.Decode(typed))
}
