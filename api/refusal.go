package api

import (
	"slices"
	"strings"
)

// overrides has the risks for which a node refuses a write, each with the advice on how to accept it. The error has the code of the risk.
var overrides = map[WarningCode]string{
	WarnOtherData:      "to start without the latest data, use --without-data (in the API: accept=other_data)",
	WarnProjectChanged: "to move the job, use orch update --project (in the API: accept=project_changed)",
	WarnOtherOrigin:    "if the same project has moved, use orch deploy --take-over (in the API: accept=other_origin)",
	WarnHiddenValue:    "if that is the real value, use accept=hidden_value in the API",

	// A client can accept these too, but the task still does not start.
	WarnDataBarred:  "",
	WarnStepBlocked: "",
}

// IsRefusal reports whether a node refuses a write with this risk, unless [WriteOptions.Accept] lists it.
func (c WarningCode) IsRefusal() bool {
	_, found := overrides[c]
	return found
}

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

		advice := slices.DeleteFunc([]string{risk.Hint, overrides[risk.Code]}, func(text string) bool { return text == "" })
		return Errorf(Code(risk.Code), "%s. Nothing was changed", risk.Detail).WithHint("%s", strings.Join(advice, "; "))
	}
	return nil
}
