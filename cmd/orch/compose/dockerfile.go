package compose

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/template"
	"github.com/compose-spec/compose-go/v2/types"
)

// A buildStage is the part of a Dockerfile from one FROM to the next.
type buildStage struct {
	name    string   // in lower case; "" if the stage has none
	base    string   // the image or the earlier stage after FROM
	sources []string // the images and stages of COPY --from and RUN --mount
}

// imagesUsed returns the names of the images that a build of the Dockerfile reads. Stages that the target does not need are left out,
// because several services often share one Dockerfile. An empty target is the last stage.
func imagesUsed(dockerfile, target string, args types.MappingWithEquals) (images []string) {
	stages := stagesOf(dockerfile, args)
	find := func(name string, among []buildStage) int {
		return slices.IndexFunc(among, func(s buildStage) bool { return s.name == strings.ToLower(name) })
	}

	seen := map[int]bool{}
	var follow func(stage int, name string)
	follow = func(stage int, name string) {
		if stage < 0 || stage >= len(stages) {
			images = append(images, name)
			return
		}
		if seen[stage] {
			return
		}
		seen[stage] = true

		base := stages[stage].base
		follow(find(base, stages[:stage]), base)
		for _, source := range stages[stage].sources {
			index, err := strconv.Atoi(source)
			if err != nil {
				index = find(source, stages)
			}
			follow(index, source)
		}
	}

	last := len(stages) - 1
	if target != "" {
		last = find(target, stages)
	}
	if last >= 0 {
		follow(last, "")
	}
	return images
}

// stagesOf returns the stages of a Dockerfile, with variables replaced. It skips what it cannot read, which the build reports itself.
func stagesOf(dockerfile string, args types.MappingWithEquals) (stages []buildStage) {
	// Only the arguments that are declared before the first FROM can be part of an image name.
	globals := types.Mapping{}
	expand := func(word string) string {
		expanded, _ := template.SubstituteWithOptions(unquoted.Replace(word), globals.Resolve, template.WithoutLogging)
		return expanded
	}

	for _, words := range instructionsOf(dockerfile) {
		keyword, rest := strings.ToUpper(words[0]), words[1:]
		var flags []string
		for len(rest) > 0 && strings.HasPrefix(rest[0], "--") {
			flags, rest = append(flags, rest[0]), rest[1:]
		}

		switch {
		case keyword == "FROM" && len(rest) == 1:
			stages = append(stages, buildStage{base: expand(rest[0])})
		case keyword == "FROM" && len(rest) == 3 && strings.EqualFold(rest[1], "AS"):
			stages = append(stages, buildStage{base: expand(rest[0]), name: strings.ToLower(rest[2])})
		case len(stages) > 0:
			stage := &stages[len(stages)-1]
			for _, match := range fromFlag.FindAllStringSubmatch(expand(strings.Join(flags, " ")), -1) {
				stage.sources = append(stage.sources, match[1])
			}
		case keyword == "ARG":
			for _, declaration := range rest {
				name, value, hasDefault := strings.Cut(declaration, "=")
				if given := args[name]; given != nil {
					globals[name] = *given
				} else if hasDefault {
					globals[name] = expand(value)
				}
			}
		}
	}
	return stages
}

var (
	unquoted        = strings.NewReplacer(`"`, "", `'`, "")
	fromFlag        = regexp.MustCompile(`(?i)(?:--|--mount=|,)from=([^,\s]+)`)
	backtickEscapes = regexp.MustCompile("(?i)\\A(#.*=.*\n)*#\\s*escape\\s*=\\s*`")
	heredocStart    = regexp.MustCompile(`^\d*<<-?([^<-][^<]*)$`)

	// instructionWord matches a word, which includes the white space between quotes.
	instructionWord = regexp.MustCompile(`(?:"(?:\\.|[^"\\])*"|'[^']*'|\S)+`)
)

// instructionsOf returns the words of each instruction of a Dockerfile, without comments and here-documents.
func instructionsOf(dockerfile string) (instructions [][]string) {
	escape := `\`
	if backtickEscapes.MatchString(dockerfile) {
		escape = "`"
	}

	var pending string      // the lines so far of an instruction that continues
	var delimiters []string // of the here-documents that have not ended
	for line := range strings.Lines(dockerfile) {
		trimmed := strings.TrimSpace(line)
		if len(delimiters) > 0 {
			if trimmed == delimiters[0] {
				delimiters = delimiters[1:]
			}
			continue
		}
		if trimmed == "" || trimmed[0] == '#' {
			continue
		}

		text, continues := strings.CutSuffix(strings.TrimRight(line, " \t\r\n"), escape)
		pending += text
		if continues {
			continue
		}

		words := instructionWord.FindAllString(pending, -1)
		pending = ""
		for _, word := range words {
			if match := heredocStart.FindStringSubmatch(word); match != nil {
				delimiters = append(delimiters, unquoted.Replace(match[1]))
			}
		}
		instructions = append(instructions, words)
	}
	return instructions
}
