package api

import (
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// Limits of the options of one domain.
const (
	maxAllowed      = 1000
	maxHeaders      = 64
	maxHeaderLength = 8 << 10
	maxOptionURL    = 2048
)

// A domainOption maps an option key to its [Domain] field. Exactly one of the pointers is set.
type domainOption struct {
	key  string
	form string // the syntax of the value
	flag *bool
	text *string
	list *StringList // the option can be repeated
}

// options lists the options of d in print order. The redirect argument holds Redirect and RedirectPath, which form a single option.
func (d *Domain) options(redirect *string) []domainOption {
	return []domainOption{
		{key: "cert", form: "SECRET", text: &d.Cert},
		{key: "http", flag: &d.HTTP},
		{key: "h2c", flag: &d.H2C},
		{key: "redirect", form: "[NAME][/PATH]", text: redirect},
		{key: "to", form: "URL", text: &d.To},
		{key: "tls", flag: &d.TLS},
		{key: "strip", flag: &d.Strip},
		{key: "sticky", flag: &d.Sticky},
		{key: "allow", form: "CIDR", list: &d.Allow},
		{key: "auth", form: "SECRET", text: &d.Auth},
		{key: "forward-auth", form: "SERVICE:PORT/PATH", text: &d.ForwardAuth},
		{key: "auth-header", form: "NAME", list: &d.AuthHeaders},
		{key: "auth-prefix", form: "PATH", text: &d.AuthPrefix},
		{key: "auth-signin", form: "PATH", text: &d.AuthSignIn},
		{key: "header", form: "NAME:VALUE", list: &d.Headers},
	}
}

// parseOptions sets the options of d from text, which is one line of CSV, like the value of docker run --mount.
func (d *Domain) parseOptions(text string) error {
	r := csv.NewReader(strings.NewReader(strings.ReplaceAll(text, "\n", " ")))
	r.TrimLeadingSpace = true
	fields, err := r.Read()
	if err != nil { // includes an unclosed quote, which would swallow any access rules after it
		return errors.New(
			`expected an option after each comma; quote an option that contains a comma or quote, and double its inner quotes`)
	}
	var redirect string
	options := d.options(&redirect)
	for _, field := range fields {
		key, value, hasValue := strings.Cut(strings.TrimSpace(field), "=")
		at := slices.IndexFunc(options, func(o domainOption) bool { return o.key == key })
		if at < 0 {
			return unknownOption(field, options)
		}
		if err := options[at].set(value, hasValue); err != nil {
			return err
		}
	}
	d.Redirect, d.RedirectPath = cutPath(redirect)
	return nil
}

func unknownOption(field string, options []domainOption) error {
	var keys []string
	for _, o := range options {
		keys = append(keys, o.key)
	}
	return fmt.Errorf(`unknown option %.40q (valid options: %s); give each domain separately, repeat allow= for each network, `+
		`and quote an option that has a comma: NAME,"header=Vary:A, B"`, field, strings.Join(keys, ", "))
}

func (o domainOption) set(value string, hasValue bool) error {
	switch {
	case o.flag != nil && hasValue:
		return fmt.Errorf("the option %s does not take a value", o.key)
	case o.flag != nil:
		*o.flag = true
	case value == "":
		return fmt.Errorf("the option %s needs a value: %[1]s=%s", o.key, o.form)
	case o.list != nil:
		*o.list = NewStringList(append(o.list.Items(), value)...)
	case *o.text != "" && o.key != "cert" && o.key != "redirect": // for cert and redirect the last value wins
		return fmt.Errorf("the option %s is given twice", o.key)
	default:
		*o.text = value
	}
	return nil
}

// Options returns the options of d as [ParseDomain] reads them, such as "allow=private".
func (d Domain) Options() (all []string) {
	for _, o := range d.options(new(d.Redirect + d.RedirectPath)) {
		switch {
		case o.flag != nil && *o.flag:
			all = append(all, o.key)
		case o.text != nil && *o.text != "":
			all = append(all, quoteOption(o.key+"="+*o.text))
		case o.list != nil:
			for _, item := range o.list.Items() {
				all = append(all, quoteOption(o.key+"="+item))
			}
		}
	}
	return all
}

func quoteOption(option string) string {
	if !strings.ContainsAny(option, `,"`) {
		return option
	}
	return `"` + strings.ReplaceAll(option, `"`, `""`) + `"`
}

// cutPath splits s before its first slash.
func cutPath(s string) (before, path string) {
	if at := strings.IndexByte(s, '/'); at >= 0 {
		return s[:at], s[at:]
	}
	return s, ""
}

// Redirects reports whether d redirects its clients.
func (d Domain) Redirects() bool { return d.Redirect != "" || d.RedirectPath != "" }

// ReachesTasks reports whether the requests for d go to the tasks of its job.
func (d Domain) ReachesTasks() bool { return !d.Redirects() && d.To == "" }

// OnlyRoutes reports whether j consists only of domains that redirect or proxy to an external server. Such a job has no image or tasks.
func (j Job) OnlyRoutes() bool {
	return j.Image == "" && j.Driver == "docker" && len(j.Domains) > 0 && !slices.ContainsFunc(j.Domains, Domain.ReachesTasks)
}

// checkRedirect returns an error if d has an invalid redirect or redirects to itself. d must be canonical.
func (d Domain) checkRedirect() error {
	switch {
	case !d.Redirects():
	case d.Redirect != "" && (checkDomainName(d.Redirect) != nil || d.Redirect[0] == '*'),
		d.RedirectPath != "" && (!validRequestURI(d.RedirectPath) || strings.Contains(d.RedirectPath, "?")),
		d.redirectTarget() == d.Name+d.Path:
		return errors.New("redirect= must be a different domain or path, without a scheme, port or query")
	case d.To != "" || d.TLS || d.Strip || d.Sticky:
		return errors.New("redirect= cannot be combined with the options to, tls, strip or sticky")
	}
	return nil
}

// redirectTarget returns the host name and path that a request for d's own name and path is redirected to.
func (d Domain) redirectTarget() string {
	return cmp.Or(d.Redirect, d.Name) + strings.TrimRight(cmp.Or(d.RedirectPath, d.Path), "/")
}

// checkServer returns an error if the proxy options of d are invalid or conflict.
func (d Domain) checkServer() error {
	switch {
	case d.Strip && d.Path == "":
		return errors.New("strip requires a path: use NAME/PATH,strip")
	case d.To == "":
	case !validServerURL(d.To):
		return errors.New("to= needs a URL such as http://192.168.1.20:5000, without a password or query")
	case d.Port != 0 || d.Sticky:
		return errors.New("to= cannot be combined with sticky or a task port; put the port in the URL")
	case d.TLS && !strings.HasPrefix(d.To, "https://"):
		return errors.New("tls requires an https:// URL in to=")
	}
	return nil
}

// validServerURL reports whether text is http[s]://HOST[:PORT][/PATH].
func validServerURL(text string) bool {
	u, err := url.Parse(text)
	if err != nil || len(text) > maxOptionURL || strings.ContainsAny(text, "?# ") {
		return false
	}
	if u.Port() != "" && portNumber(u.Port()) == 0 {
		return false
	}
	return (u.Scheme == "http" || u.Scheme == "https") && u.Hostname() != "" && u.User == nil
}

// portNumber parses text as a port number. It returns 0 if text is invalid.
func portNumber(text string) int {
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return 0
	}
	return int(port)
}

// validRequestURI reports whether text is a path with an optional query, which no browser would interpret as a URL of another host.
func validRequestURI(text string) bool {
	if _, err := url.ParseRequestURI(text); err != nil || len(text) > maxOptionURL {
		return false
	}
	return text[0] == '/' && !strings.HasPrefix(text, "//") && !strings.ContainsAny(text, `\# `)
}

func (d Domain) checkHeaders() error {
	if len(d.Headers.Items()) > maxHeaders || len(d.AuthHeaders.Items()) > maxHeaders {
		return fmt.Errorf("header= and auth-header= can each be given at most %d times", maxHeaders)
	}
	names := d.AuthHeaders.Items()
	for _, header := range d.Headers.Items() {
		name, value, ok := strings.Cut(header, ":")
		if !ok || len(header) > maxHeaderLength || strings.ContainsFunc(value, func(c rune) bool { return c < ' ' || c == 0x7f }) {
			return fmt.Errorf("header= needs NAME:VALUE, of at most %d bytes and without control characters", maxHeaderLength)
		}
		names = append(names, name)
	}
	notInName := func(c rune) bool { return c <= ' ' || c > '~' || strings.ContainsRune(`"(),/:;<=>?@[\]{}*`, c) }
	ofConnection := []string{"connection", "content-length", "host", "keep-alive", "te", "trailer", "transfer-encoding", "upgrade"}
	for _, name := range names {
		if name == "" || strings.ContainsFunc(name, notInName) {
			return fmt.Errorf("%.40q is not a valid header name", name)
		}
		if slices.Contains(ofConnection, strings.ToLower(name)) {
			return fmt.Errorf("the header %s is connection-specific and cannot be set", name)
		}
	}
	return nil
}

// headerSpec returns NAME:VALUE without spaces around the value.
func headerSpec(header string) string {
	name, value, ok := strings.Cut(header, ":")
	if !ok {
		return header
	}
	return name + ":" + strings.TrimSpace(value)
}
