package model

// NoSettingsVersion is the version of the settings of an object that does not exist.
const NoSettingsVersion = "none"

// CheckVersion returns CONFLICT if an input was made for other settings than the present ones. An empty ifVersion
// accepts all settings. The error has the field ifVersion, by which a client knows that it should read the object again.
// object names the object, as in "the job report".
func CheckVersion(object, ifVersion, present string) error {
	var err *Error
	switch {
	case ifVersion == "", ifVersion == present:
		return nil
	case present == NoSettingsVersion:
		err = Errorf(Conflict, "%s no longer exists: create it again if you still need it", object)
	case ifVersion == NoSettingsVersion:
		err = Errorf(Conflict, "%s exists: choose another name, or change its settings", object)
	default:
		err = Errorf(Conflict, "the settings of %s have changed meanwhile: review them, and repeat your change", object)
	}
	err.Field = "ifVersion"
	return err
}
