package api

import (
	"cmp"
	"context"
	"maps"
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
	Allow []string `json:"allow,omitempty"`
	// Domains is for the role deploy: the names that it can give its jobs as domains. "*.example.org" stands for all below example.org.
	Domains   []string   `json:"domains,omitempty"`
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
	Domains  []string `json:"domains,omitempty"`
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
	var bad fieldErrors
	if !ValidTokenName(r.Name) {
		bad.add("name", "%.80q is not a valid token name: %s", r.Name, nameRules)
	}
	checkChoice(&bad, "role", string(r.Role), string(ReadRole), string(DeployRole), string(AdminRole))
	if len(r.Projects) > 0 && r.Role != DeployRole {
		bad.add("projects", "only applies to the deploy role: read and admin cover all projects")
	} else if len(r.Projects) == 0 && r.Role == DeployRole {
		bad.add("projects",
			"is required for the deploy role: list the projects that the token may change (%s covers jobs without a project)",
			DefaultProject)
	}
	bad.atMost("projects", len(r.Projects), 64)
	for _, p := range r.Projects {
		if !ValidProjectName(p) {
			bad.add("projects", "%.80q is not a valid project name", p)
		}
	}
	if len(r.Allow) > 0 && r.Role != DeployRole {
		bad.add("allow", "only applies to the deploy role")
	}
	for _, what := range r.Allow {
		checkChoice(&bad, "allow", what, append(Allowances(), AllowProcess)...)
	}
	if len(r.Domains) > 0 && r.Role != DeployRole {
		bad.add("domains", "only applies to the deploy role")
	}
	bad.atMost("domains", len(r.Domains), 256)
	for _, name := range r.Domains {
		if !ValidDomainName(name) {
			bad.add("domains", "%.80q must be a lowercase domain name, such as shop.example.org or *.example.org", name)
		}
	}
	if r.Expires < 0 {
		bad.add("expires", "is in the past")
	}
	return bad.invalid("the token request is not valid")
}

// Has reports whether j belongs to the holder of t: t has the role admin, or the role deploy and the project of j. The holder
// may then change the job and see the values of its variables.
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

// NotNamed returns the Forbidden error for a volume or secret that no job uses, and whose name belongs to no project of t. What
// describes it for the message.
func (t Token) NotNamed(what string) error {
	return Errorf(Forbidden, "%s does not belong to a project that token %s can access", what, t.Name).
		WithHint("choose a name that begins with %s_, or ask an admin", cmp.Or(strings.Join(t.Projects, "_ or "), "PROJECT"))
}

// Hidden stands for a value that the reader may not see.
const Hidden = "(hidden)"

// Show returns j as the holder of t may see it. Unless [Token.Has] holds for the job, the values of its variables and the
// options of its volumes, which can have a password, are [Hidden]. The maps and lists of j are not changed.
func (t Token) Show(j Job) Job {
	if t.Has(j) {
		return j
	}
	j.Env = hideValues(j.Env)
	j.PostStart = appendSpecs(nil, j.PostStart, Hook.hidden)
	j.PreStop = appendSpecs(nil, j.PreStop, Hook.hidden)
	j.Volumes = ShowVolumes(j.Volumes)
	return j
}

// ShowVolumes returns a copy of volumes in which the values of the options are [Hidden].
func ShowVolumes(volumes []Volume) []Volume {
	if volumes == nil {
		return nil
	}
	out := make([]Volume, len(volumes))
	for i, v := range volumes {
		v.Options = hideValues(v.Options)
		out[i] = v
	}
	return out
}

func hideValues(m map[string]string) map[string]string {
	out := maps.Clone(m)
	for key := range out {
		out[key] = Hidden
	}
	return out
}

// MayHave returns a Forbidden error unless the holder of t may change j or look inside it.
func (t Token) MayHave(j Job) error {
	if t.Has(j) {
		return nil
	}
	if t.Role != DeployRole {
		return t.Refuse("changes to job " + j.Name)
	}
	where := "has no project"
	if p := j.Project(); p != "" {
		where = "belongs to project " + p
	}
	return Errorf(Forbidden, "job %s %s, but token %s is limited to %s", j.Name, where, t.Name, strings.Join(t.Projects, ", ")).
		WithHint("a job's project is its label %s, which is set by orch deploy or orch run --project", LabelProject)
}

// Refuse returns the Forbidden error that says that the role of t does not allow what.
func (t Token) Refuse(what string) error {
	return Errorf(Forbidden, "token %s has the role %s, which does not allow %s", t.Name, t.Role, what).
		WithHint("ask a cluster admin to do this or to create a token with another role (orch api-token create NAME --role ROLE)")
}

// MayUse returns a Forbidden error if the tasks of j would have more of their nodes than t allows.
func (t Token) MayUse(j Job) error {
	needs := j.Access().Needs()
	if j.Driver == AllowProcess {
		needs = []string{AllowProcess}
	}
	needs = slices.DeleteFunc(needs, func(what string) bool { return what == NoNetworkVolumes || slices.Contains(t.Allow, what) })
	if t.Role == AdminRole || len(needs) == 0 {
		return nil
	}
	list := strings.Join(needs, ",")
	return Errorf(Forbidden, "job %s requires %s, which can give root access to a node and is not allowed by token %s",
		j.Name, list, t.Name).
		WithHint("an admin can run the job, or create a token with --allow %s", list)
}

// MayExec returns a Forbidden error if e is a privileged command and t does not allow these. It does not look at the job.
func (t Token) MayExec(e Exec) error {
	if t.Role == AdminRole || !e.Privileged || slices.Contains(t.Allow, AllowPrivileged) {
		return nil
	}
	return Errorf(Forbidden, "token %s does not allow privileged commands", t.Name).WithHint("omit --privileged")
}

// Session lets a browser use the API for some time. Every node of the cluster takes its token.
type Session struct {
	Token     string    `json:"token"` // for the header Authorization: Bearer TOKEN
	ExpiresAt time.Time `json:"expires_at"`
}
