package effects

// AcceptVolume describes acceptVolume.
func AcceptVolume(name string) Sentences {
	return Sentences{
		"apps and backups use the present directory in place of the previous data of " + name,
		"a copy that was made while an app ran lacks the later writes",
	}
}
