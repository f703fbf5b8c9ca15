  SetUpBackupsInput:
    model: github.com/muster-cloud/muster/model.SetVolumeBackupTargetInput
