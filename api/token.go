package api

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"
)

// Role says what the holder of a token can do through the API.
type Role string

// The roles. SECURITY.md describes them for users, and package api/rest has a table of what each may do.
const (
	ReadRole   Role = "read"   // sees everything but the values of variables, and changes nothing
	DeployRole Role = "deploy" // also changes what belongs to its projects, and sees all of that
	AdminRole  Role = "admin"  // everything
)

// TokenPrefix begins all tokens that a [TokenStore] has created.
const TokenPrefix = "orch-api-2-"

// AllowProcess is a value of [Token.Allow] besides those of [Allowances]: the driver process, whose tasks can do all
// that the user of the agent can.
const AllowProcess = "process"

// MaxTokens is how many tokens a cluster can have.
const MaxTokens = 1000

// Token is what the cluster tells of a token for the API. It never tells the token itself.
type Token struct {
	Name     string   `json:"name"`
	Role     Role     `json:"role"`
	Projects []string `json:"projects,omitempty"` // for the role deploy: the projects whose jobs it changes
	// Allow is for the role deploy. It says what the jobs that are deployed with the token can use of their nodes, in the
	// words of orch start --allow. The nodes have to allow it too.
	Allow     []string   `json:"allow,omitempty"`
	CreatedAt time.Time  `json:"created_at"`
	ExpiresAt *time.Time `json:"expires_at,omitempty"` // null if it never expires
	Expired   bool       `json:"expired"`              // it does not work any more
}

// TokenRequest asks for a new token.
type TokenRequest struct {
	Name     string   `json:"name"`
	Role     Role     `json:"role"` // "read", "deploy" or "admin"
	Projects []string `json:"projects,omitempty"`
	Allow    []string `json:"allow,omitempty"`
	Expires  Duration `json:"expires,omitempty"` // how long the token works; without it, until it is removed
}

// NewToken is a token that was just created. Only this answer has its value.
type NewToken struct {
	Token
	Value string `json:"value"` // what the holder sends
}

// TokenStore keeps the tokens of a cluster. The nodes know only their hashes.
type TokenStore interface {
	// Tokens lists the tokens by name, also those that have expired.
	Tokens(ctx context.Context) ([]Token, error)
	// CreateToken creates a token. It fails with TokenExists if there is one of that name that has not expired.
	CreateToken(ctx context.Context, r TokenRequest) (NewToken, error)
	// RemoveToken removes a token, or fails with TokenNotFound. A node that hears of it refuses the token, and ends the
	// streams that were opened with it.
	RemoveToken(ctx context.Context, name string) (Token, error)
}

// ValidTokenName reports whether s can be the name of a token. The rules are those for the names of jobs.
func ValidTokenName(s string) bool { return ValidJobName(s) }

// Validate returns an Invalid error with all that is wrong with r.
func (r TokenRequest) Validate() error {
	var bad faults
	if !ValidTokenName(r.Name) {
		bad.add("name", "%.80q is not the name of a token: %s", r.Name, nameRules)
	}
	checkChoice(&bad, "role", string(r.Role), string(ReadRole), string(DeployRole), string(AdminRole))
	if len(r.Projects) > 0 && r.Role != DeployRole {
		bad.add("projects", "only the role deploy has projects: read sees all, and admin changes all")
	} else if len(r.Projects) == 0 && r.Role == DeployRole {
		bad.add("projects", "is needed for the role deploy: the projects whose jobs it changes (%s has the jobs without a project)", DefaultProject)
	}
	bad.atMost("projects", len(r.Projects), 64)
	for _, p := range r.Projects {
		if !ValidProjectName(p) {
			bad.add("projects", "%.80q is not the name of a project", p)
		}
	}
	if len(r.Allow) > 0 && r.Role != DeployRole {
		bad.add("allow", "is only for the role deploy")
	}
	for _, what := range r.Allow {
		checkChoice(&bad, "allow", what, append(Allowances(), AllowProcess)...)
	}
	if r.Expires < 0 {
		bad.add("expires", "is in the past")
	}
	return bad.invalid("the request for a token is not valid")
}

// Has reports whether the holder of t may change the job j, as far as that depends on its project. It also sees the
// values of the variables of j then.
func (t Token) Has(j Job) bool {
	return t.Role == AdminRole || t.Role == DeployRole && slices.Contains(t.Projects, cmp.Or(j.Project(), DefaultProject))
}

type callerKey struct{}

// WithCaller returns a context for calls of a [Service] by the holder of t.
func WithCaller(ctx context.Context, t Token) context.Context {
	return context.WithValue(ctx, callerKey{}, t)
}

// CallerOf returns the token with which a [Service] is called. It has no name if the call comes from the program itself,
// from a client that needs no token, or from one with the token that orch token --api prints. These may do everything.
func CallerOf(ctx context.Context) Token {
	if t, ok := ctx.Value(callerKey{}).(Token); ok {
		return t
	}
	return Token{Role: AdminRole}
}

// Names reports whether the name of a volume or secret belongs to a project of t, as in shop_data. Compose files have
// such names, unless they say otherwise.
func (t Token) Names(name string) bool {
	return t.Role == AdminRole || slices.ContainsFunc(t.Projects, func(p string) bool { return strings.HasPrefix(name, p+"_") })
}

// NotNamed returns the error that a volume or secret that no job uses has a name which belongs to no project of t.
func (t Token) NotNamed(what string) error {
	return Errorf(Forbidden, "%s does not belong to a project of token %s", what, t.Name).
		WithHint("choose a name that begins with %s_, or have an admin do it", cmp.Or(strings.Join(t.Projects, "_ or "), "PROJECT"))
}
