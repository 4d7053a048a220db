package registry

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"time"

	registrytypes "github.com/docker/docker/api/types/registry"

	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

const (
	helperTime  = 30 * time.Second // how long a credential helper may run; it may have to ask a cloud service
	helperWrite = 64 << 10         // how many bytes of a helper's output are kept; tokens can be long
)

var helperName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]*$`)

// errNoCredentials has the message by which helpers say that they do not know a registry.
var errNoCredentials = errors.New("credentials not found in native keychain")

// askHelper runs a credential helper as docker's own client does: it starts the program
// docker-credential-NAME from PATH, writes the registry to its standard input, and reads
// JSON. The output of a helper that succeeds is a secret, and must not be part of an error.
func askHelper(ctx context.Context, name, server string) (registrytypes.AuthConfig, error) {
	program := "docker-credential-" + name
	if !helperName.MatchString(name) {
		return registrytypes.AuthConfig{}, fmt.Errorf("invalid credential helper name %.80q", name)
	}
	ctx, cancel := context.WithTimeout(ctx, helperTime)
	defer cancel()
	var out, said limitedBuffer
	cmd := exec.CommandContext(ctx, program, "get")
	cmd.Stdin = strings.NewReader(server)
	cmd.Stdout = &out
	cmd.Stderr = &said
	cmd.WaitDelay = time.Second // for processes that it has started
	if home, err := engine.HomeDir(); err == nil {
		cmd.Env = append(os.Environ(), "HOME="+home) // some have their own files there
	}
	err := cmd.Run()
	switch {
	case ctx.Err() != nil:
		return registrytypes.AuthConfig{}, fmt.Errorf("%s timed out after %s", program, helperTime)
	case errors.Is(err, exec.ErrNotFound):
		return registrytypes.AuthConfig{}, fmt.Errorf("credential helper %s from the Docker configuration was not found in "+
			"the agent's PATH", program)
	case err != nil && strings.Contains(string(out.kept), errNoCredentials.Error()):
		return registrytypes.AuthConfig{}, errNoCredentials
	case err != nil:
		return registrytypes.AuthConfig{}, fmt.Errorf("%s: %w: %.300s",
			program, err, strings.Join(strings.Fields(string(out.kept)+" "+string(said.kept)), " "))
	}
	var answer struct{ Username, Secret string }
	if out.cut || json.Unmarshal(out.kept, &answer) != nil || answer.Secret == "" {
		return registrytypes.AuthConfig{}, fmt.Errorf("the output of %s is too long or is not valid credentials JSON", program)
	}
	if answer.Username == "<token>" {
		return registrytypes.AuthConfig{IdentityToken: answer.Secret, ServerAddress: server}, nil
	}
	return registrytypes.AuthConfig{Username: answer.Username, Password: answer.Secret, ServerAddress: server}, nil
}

// limitedBuffer keeps the first bytes that are written to it, and discards the rest.
type limitedBuffer struct {
	kept []byte
	cut  bool // it has discarded some
}

// Write keeps b as far as there is room, and never fails. So a credential helper that writes without end runs until its deadline.
func (c *limitedBuffer) Write(b []byte) (int, error) {
	keep := b[:min(len(b), helperWrite-len(c.kept))]
	c.cut = c.cut || len(keep) < len(b)
	c.kept = append(c.kept, keep...)
	return len(b), nil
}
