  VolumeBackupPlace:
    type: github.com/muster-cloud/muster/model.VolumeBackupPlace
