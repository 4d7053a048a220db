package api

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"
)

// FieldError describes an invalid field in a request body.
type FieldError struct {
	Pointer string `json:"pointer"` // the field, as a JSON pointer: "#/resources/cpus"
	Detail  string `json:"detail"`  // why the field is invalid
}

// PointerToken escapes a key for use in a JSON pointer in URI fragment form (RFC 6901). It truncates the key to 80 characters.
func PointerToken(key string) string {
	if runes := []rune(key); len(runes) > 80 {
		key = string(runes[:80]) + "…"
	}
	return url.PathEscape(pointerEscapes.Replace(key))
}

var pointerEscapes = strings.NewReplacer("~", "~0", "/", "~1")

// Error describes why a request was rejected. Hint suggests a fix.
type Error struct {
	Code       Code          `json:"code"`
	Detail     string        `json:"detail"`
	Fields     []FieldError  `json:"errors,omitempty"` // the invalid fields of the request body
	Hint       string        `json:"hint,omitempty"`
	Current    *Job          `json:"current,omitempty"` // for Stale and JobExists: the current version of the job
	RetryAfter time.Duration `json:"-"`                 // for NotReady, ClockOff and TooMany: how long to wait before trying again
}

// Error returns the detail, followed by each field error.
func (e *Error) Error() string {
	if len(e.Fields) == 0 {
		return e.Detail
	}
	parts := make([]string, len(e.Fields))
	for i, f := range e.Fields {
		parts[i] = strings.TrimPrefix(f.Pointer, "#/") + ": " + f.Detail
	}
	return e.Detail + ": " + strings.Join(parts, "; ")
}

// Errorf returns an Error with a formatted detail.
func Errorf(code Code, format string, args ...any) *Error {
	return &Error{Code: code, Detail: fmt.Sprintf(format, args...)}
}

// WithHint returns a copy of e with a hint.
func (e *Error) WithHint(format string, args ...any) *Error {
	c := *e
	c.Hint = fmt.Sprintf(format, args...)
	return &c
}

// CodeOf returns the code of the *Error that err is or wraps, Internal if there is none, and ""
// if err is nil.
func CodeOf(err error) Code {
	var e *Error
	switch {
	case err == nil:
		return ""
	case errors.As(err, &e):
		return e.Code
	}
	return Internal
}
