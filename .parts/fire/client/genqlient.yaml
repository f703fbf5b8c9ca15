  ClusterRecovery:
    type: github.com/muster-cloud/muster/model.ClusterRecovery
