package api

import (
	"slices"
	"strings"
)

// IsRefusal reports whether a node refuses a write with this risk, unless [WriteOptions.Accept] lists it. The error has the same code.
func (c WarningCode) IsRefusal() bool { return codeTable[Code(c)].override != nil }

// Risks is a list of warning codes, separated by commas.
type Risks string

// With returns the list with more codes.
func (r Risks) With(codes ...WarningCode) Risks {
	for _, code := range codes {
		r += "," + Risks(code)
	}
	return Risks(strings.TrimPrefix(string(r), ","))
}

// Has reports whether the list has the code.
func (r Risks) Has(code WarningCode) bool { return slices.Contains(r.codes(), code) }

func (r Risks) codes() (codes []WarningCode) {
	for code := range strings.SplitSeq(string(r), ",") {
		if code != "" {
			codes = append(codes, WarningCode(code))
		}
	}
	return codes
}

// Refusal returns the error for the first of a write's risks that needs to be accepted and is not, or nil if there is none.
func (o WriteOptions) Refusal(risks []Warning) error {
	for _, risk := range risks {
		if !risk.Code.IsRefusal() || o.Accept.Has(risk.Code) {
			continue
		}

		code := Code(risk.Code)
		advice := slices.DeleteFunc([]string{risk.Hint, codeTable[code].override.advice}, func(text string) bool { return text == "" })
		return Errorf(code, "%s. Nothing was changed", risk.Detail).WithHint("%s", strings.Join(advice, "; "))
	}
	return nil
}
