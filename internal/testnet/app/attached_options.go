package app

import (
	"fmt"
	"maps"
	"slices"

	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node/testnet/spec"
)

func checkAttachments(attachments []spec.Attachment) error {
	for i, a := range attachments {
		if err := home.CheckName(a.Name); err != nil {
			return fmt.Errorf("the name of an attachment: %w", err)
		}
		if slices.Contains(attachmentNames(attachments[:i]), a.Name) {
			return fmt.Errorf("two attachments have the name %s", a.Name)
		}
		if err := checkFields(a.Options, ""); err != nil {
			return fmt.Errorf("the options of the attachment %s: %w", a.Name, err)
		}
	}
	return nil
}

func attachmentNames(attachments []spec.Attachment) (names []string) {
	for _, a := range attachments {
		names = append(names, a.Name)
	}
	return names
}

// optionName has a dot, which no other flag has. So no later flag of Synod can take an option's name.
func optionName(a spec.Attachment, option spec.Field) string { return a.Name + "." + option.Name }

// AttachmentOptions returns the options of all attachments, under the names of their flags.
func (a *App) AttachmentOptions() (fields []spec.Field) {
	for _, attachment := range a.attachments {
		for _, f := range append(slices.Clip(attachment.Options), resumeOption()) {
			f.Name = optionName(attachment, f)
			fields = append(fields, f)
		}
	}
	return fields
}

// CheckAttachmentOptions returns a checked value for each option of the attachments, with defaults filled in.
func (a *App) CheckAttachmentOptions(given home.AttachmentOptions) (spec.Args, error) {
	fields := a.AttachmentOptions()
	var known []string
	for _, f := range fields {
		known = append(known, f.Name)
	}
	for _, name := range slices.Sorted(maps.Keys(given)) { // first, since a misspelt option is also missing
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf(`"attachments" in %s has the unknown option %.80q: want one of %v`, home.ConfigFile, name, known)
		}
	}
	args, err := a.CheckArgs(fields, spec.Args(given))
	for _, f := range fields {
		if value := args[f.Name]; err == nil && f.Boolean && value != "true" && value != "false" && value != f.Default {
			err = fmt.Errorf("%s is %.80q: want true or false", f.Name, value)
		}
	}
	if err != nil {
		return nil, fmt.Errorf(`the option %w (set it by its flag, or under "attachments" in %s)`, err, home.ConfigFile)
	}
	return args, nil
}
