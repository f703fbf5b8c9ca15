  GitCommitInput:
    model: github.com/muster-cloud/muster/model.GitCommit
