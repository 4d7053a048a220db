// Package acme talks to a certificate authority by ACME (RFC 8555), with the challenge HTTP-01. It keeps no state: the answer to a
// challenge follows from its token and the key of the account, so any node gives it.
package acme

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	acmez "github.com/mholt/acmez/v3/acme"

	"github.com/exitae337/orchestergo/runtime/util/retryafter"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	requestTime = 30 * time.Second // for one request to the authority
	shortHold   = 15 * time.Second // the longest pause that a request waits out
	maxResponse = 1 << 20          // bytes
)

// An Account is the cluster's account with any authority.
type Account struct {
	key        *ecdsa.PrivateKey
	Thumbprint string // names the key, and is not secret
}

// NewAccount returns the account with that key.
func NewAccount(key *ecdsa.PrivateKey) (Account, error) {
	thumbprint, err := (&acmez.Account{PrivateKey: key}).Thumbprint()
	return Account{key, thumbprint}, err
}

const challengePath = "/.well-known/acme-challenge/"

// base64URL has the characters of the token of a challenge.
const base64URL = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"

// Answer returns the answer to the challenge at a path, or false if that is none. The answer repeats the token, which is why that may
// have only the characters of base64url.
func (a Account) Answer(path string) (answer string, ok bool) {
	token, ok := strings.CutPrefix(path, challengePath)
	if !ok || len(token) < 22 || len(token) > 128 || strings.Trim(token, base64URL) != "" {
		return "", false
	}
	return token + "." + a.Thumbprint, true
}

// A Bundle is a certificate with all that is needed to serve, replace and revoke it.
type Bundle struct {
	tls.Certificate
	PEM []byte // chain and key, and the key of the account that has ordered them
}

// accountBlock is the type of the PEM block with the key of an account. Package tls skips it.
const accountBlock = "ACME ACCOUNT"

// ParseBundle parses chain and key in PEM, in any order.
func ParseBundle(text []byte) (*Bundle, error) {
	c, err := tls.X509KeyPair(text, text)
	if err != nil {
		return nil, errors.New(strings.TrimPrefix(err.Error(), "tls: "))
	}
	return &Bundle{c, text}, nil
}

// account returns the key of the account that has ordered b, or nil.
func (b *Bundle) account() *ecdsa.PrivateKey {
	for block, rest := pem.Decode(b.PEM); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == accountBlock {
			key, _ := x509.ParseECPrivateKey(block.Bytes) // it is nil after an error
			return key
		}
	}
	return nil
}

// A Client asks one authority. It is safe for concurrent use.
type Client struct {
	account   Account
	acme      *acmez.Client
	transport *transport
}

// NewClient returns a client of the authority with that directory. Roots, if not empty, has the only certificates in PEM by which it
// checks the server. If base is nil, it uses the network.
func NewClient(a Account, directory, roots, version string, base http.RoundTripper) *Client {
	if base == nil {
		base = network(roots)
	}
	t := &transport{base: base}
	return &Client{a, &acmez.Client{
		Directory: directory, UserAgent: "orch/" + version, HTTPClient: &http.Client{Transport: t, Timeout: requestTime},
	}, t}
}

// network returns a transport that trusts only roots, or without them what the machine does.
func network(roots string) *http.Transport {
	t := &http.Transport{Proxy: http.ProxyFromEnvironment, IdleConnTimeout: 5 * time.Second}
	if roots != "" {
		t.TLSClientConfig = &tls.Config{RootCAs: x509.NewCertPool(), MinVersion: tls.VersionTLS12}
		t.TLSClientConfig.RootCAs.AppendCertsFromPEM([]byte(roots))
	}
	return t
}

// transport limits the size of responses, and keeps the pauses that the authority asks for. The library repeats requests at once.
type transport struct {
	base http.RoundTripper
	hold atomic.Int64 // in Unix ms
}

func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := t.awaitHold(r.Context()); err != nil {
		return nil, err
	}
	resp, err := t.base.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode == http.StatusTooManyRequests || resp.StatusCode == http.StatusServiceUnavailable {
		if pause := retryafter.Parse(resp.Header.Get("Retry-After"), time.Now()); pause > 0 {
			t.hold.Store(time.Now().Add(pause).UnixMilli())
		}
	}
	resp.Body = struct {
		io.Reader
		io.Closer
	}{io.LimitReader(resp.Body, maxResponse), resp.Body}
	return resp, nil
}

// awaitHold waits until a short pause is over, and fails during a long one.
func (t *transport) awaitHold(ctx context.Context) error {
	left := time.Until(time.UnixMilli(t.hold.Load()))
	if left <= 0 {
		return nil
	}
	if left > shortHold {
		return errors.New("the certificate authority is unavailable and asked to retry later")
	}
	timing.Sleep(ctx, left)
	return ctx.Err()
}

// Hold returns the time before which the authority has asked this client for no more requests, or the zero time.
func (c *Client) Hold() time.Time {
	if at := c.transport.hold.Load(); at != 0 {
		return time.UnixMilli(at)
	}
	return time.Time{}
}

// Order gets a certificate for a name, with a new key, and agrees to the terms of the authority. Replaces is the certificate that it
// renews, or nil: authorities exempt such an order from their limits.
func (c *Client) Order(ctx context.Context, name string, replaces *Bundle) (*Bundle, error) {
	b, err := c.order(ctx, name, replaces)
	if problem, ok := errors.AsType[acmez.Problem](err); ok {
		return nil, problemError(problem)
	}
	return b, err
}

// A problemError is an error that the authority has sent.
type problemError acmez.Problem

func (p problemError) Error() string {
	return fmt.Sprintf("the certificate authority reported: %s (%s)", p.Detail, strings.TrimPrefix(p.Type, acmez.ProblemTypeNamespace))
}

// IsOutage reports whether an error of [Client.Order] is anything but the authority's refusal of that order.
func IsOutage(err error) bool {
	p, ok := errors.AsType[problemError](err)
	return !ok || p.Status >= http.StatusInternalServerError || p.Type == acmez.ProblemTypeServerInternal
}

func (c *Client) order(ctx context.Context, name string, replaces *Bundle) (*Bundle, error) {
	account, err := c.acme.NewAccount(ctx, acmez.Account{PrivateKey: c.account.key, TermsOfServiceAgreed: true})
	if err != nil {
		return nil, fmt.Errorf("cannot contact the certificate authority: %w", err)
	}
	order, err := c.newOrder(ctx, account, name, replaces)
	if err != nil {
		return nil, err
	}
	for _, url := range order.Authorizations {
		if err := c.authorize(ctx, account, url); err != nil {
			return nil, err
		}
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	request, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{DNSNames: []string{name}}, key)
	if err != nil {
		return nil, err
	}
	order, err = c.acme.FinalizeOrder(ctx, account, order, request)
	if err != nil {
		return nil, err
	}
	chains, err := c.acme.GetCertificateChain(ctx, account, order.Certificate)
	if err != nil {
		return nil, err
	}
	return c.bundle(name, chains[0].ChainPEM, key)
}

// newOrder begins an order. It names the certificate that it replaces only if this account has ordered that, and leaves it out again if
// the authority does not know it or has replaced it already: the node with the replacement may have died before it could store it.
func (c *Client) newOrder(ctx context.Context, account acmez.Account, name string, replaces *Bundle) (acmez.Order, error) {
	fresh := acmez.Order{Identifiers: []acmez.Identifier{{Type: "dns", Value: name}}}
	if replaces != nil && replaces.account() != nil && replaces.account().Equal(c.account.key) {
		renewal := fresh
		renewal.Replaces, _ = acmez.ARIUniqueIdentifier(replaces.Leaf) // it is "" after an error
		order, err := c.acme.NewOrder(ctx, account, renewal)
		var problem acmez.Problem
		if !errors.As(err, &problem) || problem.Type == acmez.ProblemTypeRateLimited {
			return order, err
		}
	}
	return c.acme.NewOrder(ctx, account, fresh)
}

// authorize has the authority check the challenge of the authorization at url, unless that is valid still.
func (c *Client) authorize(ctx context.Context, account acmez.Account, url string) error {
	a, err := c.acme.GetAuthorization(ctx, account, url)
	if err != nil || a.Status == acmez.StatusValid {
		return err
	}
	at := slices.IndexFunc(a.Challenges, func(c acmez.Challenge) bool { return c.Type == acmez.ChallengeTypeHTTP01 })
	if at < 0 {
		return errors.New("the certificate authority does not offer the HTTP-01 challenge")
	}
	if a.Challenges[at].Status == acmez.StatusPending {
		if _, err := c.acme.InitiateChallenge(ctx, account, a.Challenges[at]); err != nil {
			return err
		}
	}
	_, err = c.acme.PollAuthorization(ctx, account, a)
	return err
}

// bundle returns the chain that the authority has sent, with its key, after checking that it is one for the name.
func (c *Client) bundle(name string, chain []byte, key *ecdsa.PrivateKey) (*Bundle, error) {
	text := append(slices.Clone(chain), '\n')
	for _, k := range []struct {
		block string
		key   *ecdsa.PrivateKey
	}{{"EC PRIVATE KEY", key}, {accountBlock, c.account.key}} {
		der, err := x509.MarshalECPrivateKey(k.key)
		if err != nil {
			return nil, err
		}
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: k.block, Bytes: der})...)
	}
	b, err := ParseBundle(text)
	if err == nil {
		err = b.Leaf.VerifyHostname(name)
	}
	if err != nil {
		return nil, fmt.Errorf("the certificate authority sent an unusable certificate: %w", err)
	}
	return b, nil
}

// Advice is when the authority wants a certificate to be renewed (RFC 9773).
type Advice struct {
	Start, End time.Time
	At         time.Time // a random time between them
	AskAt      time.Time // when to ask again; may be zero
}

// Advice asks when b should be renewed. The result is zero if the authority has no such service.
func (c *Client) Advice(ctx context.Context, b *Bundle) (Advice, error) {
	info, err := c.acme.GetRenewalInfo(ctx, b.Leaf)
	if errors.Is(err, acmez.ErrUnsupported) {
		return Advice{}, nil
	}
	a := Advice{Start: info.SuggestedWindow.Start, End: info.SuggestedWindow.End, At: info.SelectedTime}
	if info.RetryAfter != nil {
		a.AskAt = *info.RetryAfter
	}
	return a, err
}

// Revoke revokes a certificate whose key somebody else has. It also closes the account that has ordered it, unless that is this client's:
// with its key, anybody could order more while its authorizations last.
func (c *Client) Revoke(ctx context.Context, b *Bundle) error {
	key, ok := b.PrivateKey.(crypto.Signer)
	if !ok {
		return errors.New("the certificate's key cannot sign")
	}
	err := unless(c.acme.RevokeCertificate(ctx, acmez.Account{}, b.Leaf, key, acmez.ReasonKeyCompromise), acmez.ProblemTypeAlreadyRevoked)
	if b.account() == nil || b.account().Equal(c.account.key) {
		return err
	}
	account, failed := c.acme.GetAccount(ctx, acmez.Account{PrivateKey: b.account()})
	if failed == nil {
		account.Status = acmez.StatusDeactivated
		_, failed = c.acme.UpdateAccount(ctx, account)
	}
	return errors.Join(err, unless(failed, acmez.ProblemTypeUnauthorized)) // it was closed for another name
}

// unless returns err, or nil if it is a problem of that type.
func unless(err error, kind string) error {
	var problem acmez.Problem
	if errors.As(err, &problem) && problem.Type == kind {
		return nil
	}
	return err
}
