package stack

import (
	"cmp"
	"context"
	"slices"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/compose"
	"github.com/muster-cloud/muster/model"
)

// The codes of the questions that are no warnings of the server.
const (
	// codeTakeOver: apps from `muster deploy`, or from another repository or directory, would be replaced.
	codeTakeOver = "TAKE_OVER"
	// codeTakeOverCopy: the apps of a project copy would be replaced. The copy will expire, and the access keys of the
	// original project can read it.
	codeTakeOverCopy = "TAKE_OVER_COPY"
	// codeClose: a project that is in use would become private.
	codeClose = "CLOSE_PROJECT"
	// codeLargeCopy: more than 100 MB of local files would be copied.
	codeLargeCopy = "LARGE_COPY"
	// codeIgnoredFile: a text file that git ignores would be put beside live data.
	codeIgnoredFile = "IGNORED_FILE"
)

// Question is an effect that needs the consent of the user. --acknowledge takes its Code or its Risk.
type Question struct {
	Code    string `json:"code"`
	Message string `json:"message"`
	Risk    string `json:"risk,omitzero"` // if the server refuses the effect
}

// codesOfYes returns the questions that --yes answers. None is a risk. Don't add any: existing scripts would answer
// them unasked.
func codesOfYes() []string {
	return []string{codeTakeOver, codeClose, codeLargeCopy, model.WarnMountChanged}
}

// askedWarnings returns the codes of the warnings that are questions, although the server refuses nothing for them.
// The server cannot judge these cases, because it lacks the checkout. The list has VARIABLE_UNSET for the cases that
// warnOfUnsetVariables finds.
func askedWarnings() []string {
	codes := []string{
		model.WarnVariableUnset, model.WarnVariableChanged, model.WarnDirectoryRenamed, model.WarnPathInUse,
		model.WarnContentMissing, model.WarnMountChanged, model.WarnOtherInputs, model.WarnCommitMissing,
	}
	return append(codes, compose.AccessRiskCodes()...)
}

func isQuestion(w model.Warning) bool {
	return w.Risk != "" || slices.Contains(askedWarnings(), w.Code)
}

// consentFlags adds --yes to the answers of --acknowledge.
type consentFlags struct {
	yes bool
}

func (c *consentFlags) declare(cli *kit.CLI, f *pflag.FlagSet, yesUsage string) {
	f.BoolVarP(&c.yes, "yes", "y", false, yesUsage)
	cli.Consent.Declare(f, slices.Concat(codesOfYes(), askedWarnings(), []string{
		codeIgnoredFile, codeTakeOverCopy, model.WarnMigrationInterrupted, model.WarnVariablesDiffer,
		model.WarnCheckoutIncomplete,
	})...)
}

func (c *consentFlags) answers(cli *kit.CLI, question model.Warning) bool {
	isAnsweredByYes := c.yes && slices.Contains(codesOfYes(), question.Code)
	return isAnsweredByYes || cli.Consent.Accepts(question)
}

// confirm returns CONFLICT unless the flags or the user answer all questions with yes.
func (c *consentFlags) confirm(ctx context.Context, cli *kit.CLI, questions ...model.Warning) error {
	isAnswered := func(question model.Warning) bool { return c.answers(cli, question) }
	return cli.Consent.Confirm(ctx, slices.DeleteFunc(slices.Clone(questions), isAnswered))
}

// isAnswered reports whether a flag or an earlier answer accepts the effect of a question.
func (u *up) isAnswered(question model.Warning) bool { return u.flags.consent.answers(u.CLI, question) }

// warningsOf returns the warnings of a project and of its apps, each once.
func warningsOf(plan *model.ProjectPlan) (distinct []model.Warning) {
	all := slices.Clone(plan.Warnings)
	for _, a := range plan.Apps {
		all = append(all, cmp.Or(a.Plan, &model.AppPlan{}).Warnings...)
	}
	for _, w := range all {
		if w.Risk == "" && isQuestion(w) {
			w.Acknowledge = "confirm it, or give --acknowledge " + w.Code
		}
		if !slices.Contains(distinct, w) {
			distinct = append(distinct, w)
		}
	}
	return distinct
}

// questions returns the effects of a plan that need consent.
func (u *up) questions(plan *model.ProjectPlan) (all []model.Warning) {
	if plan.TakesOver != "" {
		code := codeTakeOver
		if u.isCopy {
			code = codeTakeOverCopy
		}
		all = append(all, model.Warning{Code: code, Message: plan.TakesOver, Avoid: "choose another project with -p"})
	}
	if plan.Closes != "" && !u.flags.open {
		all = append(all, model.Warning{Code: codeClose, Message: plan.Closes, Avoid: "add --open"})
	}
	for _, w := range warningsOf(plan) {
		if isQuestion(w) {
			all = append(all, w)
		}
	}
	return append(all, u.pathQuestions()...)
}

// listQuestions returns the questions of a plan for the output of -o json.
func (u *up) listQuestions(plan *model.ProjectPlan) (all []Question) {
	for _, w := range u.questions(plan) {
		all = append(all, Question{w.Code, w.Message, w.Risk})
	}
	return all
}

// askConsent asks each question once in a run.
func (u *up) askConsent(ctx context.Context, plan *model.ProjectPlan) error {
	open := slices.DeleteFunc(u.questions(plan), func(w model.Warning) bool { return slices.Contains(u.asked, w) })
	u.asked = append(u.asked, open...)
	return u.flags.consent.confirm(ctx, u.CLI, open...)
}

// askBeforeBuild is askConsent for a plan that is not shown.
func (u *up) askBeforeBuild(ctx context.Context, plan *model.ProjectPlan) error {
	if len(slices.DeleteFunc(u.questions(plan), u.isAnswered)) == 0 {
		return nil
	}
	if u.Format == output.AsTable {
		u.printOrigin(u.Std.Err)
	}
	u.printWarnings(plan)
	return u.askConsent(ctx, plan)
}
