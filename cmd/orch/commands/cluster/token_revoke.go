package cluster

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// Special values of --revoke, and of the answer to the prompt that --revoke replaces.
const (
	revokeAll  = "all"
	revokeNone = "none"
)

// chooseTokens decides which of all API tokens a rotation revokes, from --revoke or by prompting, and sets Revoke and Keep of the
// request asked. It returns the tokens that stay valid. Ok is false if the user did not answer the prompt.
func (r *rotateCommand) chooseTokens(all []api.Token, asked *api.Rotation) (kept []api.Token, ok bool, err error) {
	asked.Revoke = r.revoke
	working := slices.DeleteFunc(slices.Clone(all), func(t api.Token) bool { return t.Expired })
	if len(r.revoke) == 0 && len(working) > 0 {
		asked.Revoke, ok, err = r.askRevoked(working)
		if !ok || err != nil {
			return nil, false, err
		}
	}
	switch {
	case slices.Equal(asked.Revoke, []string{revokeNone}):
		asked.Revoke = nil
	case slices.Equal(asked.Revoke, []string{revokeAll}):
		asked.Revoke = output.Texts(all, tokenName)
	}
	asked.Keep = []string{}
	for _, t := range all {
		if !slices.Contains(asked.Revoke, t.Name) {
			kept, asked.Keep = append(kept, t), append(asked.Keep, t.Name)
		}
	}
	return kept, true, nil
}

// askRevoked prompts for the API tokens to revoke until the answer is "all", "none", or names of existing tokens. Ok is false at the
// end of input.
func (r *rotateCommand) askRevoked(all []api.Token) (names []string, ok bool, err error) {
	known := output.Texts(all, tokenName)
	if !r.env.IsTerminal(r.env.Stdin) {
		return nil, false, exit.Usagef("cannot prompt for the API tokens to revoke without a terminal; add --revoke with all, none, or any of %s",
			strings.Join(known, ","))
	}
	r.say("These API tokens remain valid unless you revoke them:")
	if err := tokenPrinter(r.env).PrintAll(r.env.Stderr, output.Options{Format: "table"}, all); err != nil {
		return nil, false, err
	}
	for {
		output.Prompt(r.env.Stderr, "Which tokens may be compromised? Enter their names, all or none: ")
		answer, end := r.answers.ReadString('\n')
		names = strings.FieldsFunc(answer, func(c rune) bool { return strings.ContainsRune(", \t\r\n", c) })
		unknown := slices.IndexFunc(names, func(name string) bool { return !slices.Contains(known, name) })
		switch {
		case errors.Is(end, io.EOF): // that is no answer
			return nil, false, nil
		case end != nil:
			return nil, false, fmt.Errorf("cannot read the answer: %w", end)
		case len(names) == 1 && (names[0] == revokeAll || names[0] == revokeNone), len(names) > 0 && unknown < 0:
			return names, true, nil
		case unknown >= 0:
			r.say("Token %.80s not found.", names[unknown])
		}
	}
}

// recreateHint returns the advice after a rotation: HTTPS clients need the new certificate, and the unexpired tokens in kept have to
// be created again, for which it lists the commands.
func recreateHint(kept []api.Token, now time.Time) string {
	out := "HTTPS clients need the new CA certificate (orch token --ca)."
	kept = slices.DeleteFunc(slices.Clone(kept), func(t api.Token) bool { return t.Expired })
	if len(kept) == 0 {
		return out
	}
	out = "HTTPS clients need the new CA certificate (orch token --ca), and these tokens no longer work over https://. To create them again:"
	for _, t := range kept {
		out += fmt.Sprintf("\n  orch api-token rm %s && orch api-token create %s", t.Name, strings.Join(createArgs(t, now), " "))
	}
	return out
}

// createArgs returns what to write after orch api-token create for a token like t.
func createArgs(t api.Token, now time.Time) []string {
	args := []string{t.Name, "--role", string(t.Role)}
	if len(t.Projects) > 0 {
		args = append(args, "--project", strings.Join(t.Projects, ","))
	}
	if len(t.Allow) > 0 {
		args = append(args, "--allow", strings.Join(t.Allow, ","))
	}
	if len(t.Domains) > 0 {
		args = append(args, "--domain", "'"+strings.Join(t.Domains, ",")+"'") // a shell would expand a *
	}
	if t.ExpiresAt != nil {
		args = append(args, "--expires", output.Span(max(t.ExpiresAt.Sub(now), time.Minute)))
	}
	return args
}
