name: Trial
description: Runs a Kafka application under faults, and fails if it loses, repeats or invents records.

inputs:
  command:
    description: The application's command. Quotes group words; no shell sees it.
  in:
    description: The topic that the application reads.
  out:
    description: The topic that it writes.
  promise:
    description: exactly-once (the default), at-least-once or at-most-once.
  scenario:
    description: A scenario file.
  options:
    description: More flags of `trial test`, split like the command.
  report:
    description: The folder for the report and the recordings.
    default: trial-report
  junit:
    description: A JUnit XML file to write.
  binary:
    description: The path of Trial's binary. Without it, the action downloads the release of its own version, or builds if there is none.
  repository:
    description: The public repository with Trial's releases, as OWNER/NAME. Defaults to the action's own; an action used by its path has none.
  working-directory:
    description: The folder in which Trial and the application run.
    default: .

outputs:
  verdict:
    description: pass, fail, inconclusive, or error for bad input and for a failed download or build.
    value: ${{ steps.trial.outputs.verdict }}

runs:
  using: composite
  steps:
    # Inputs travel in the environment. An expression inside a script would be run as code.
    - id: trial
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      env:
        TRIAL_ACTION_COMMAND: ${{ inputs.command }}
        TRIAL_ACTION_IN: ${{ inputs.in }}
        TRIAL_ACTION_OUT: ${{ inputs.out }}
        TRIAL_ACTION_PROMISE: ${{ inputs.promise }}
        TRIAL_ACTION_SCENARIO: ${{ inputs.scenario }}
        TRIAL_ACTION_OPTIONS: ${{ inputs.options }}
        TRIAL_ACTION_REPORT: ${{ inputs.report }}
        TRIAL_ACTION_JUNIT: ${{ inputs.junit }}
        TRIAL_ACTION_BINARY: ${{ inputs.binary }}
        TRIAL_ACTION_REPOSITORY: ${{ inputs.repository || github.action_repository }}
      run: '"$GITHUB_ACTION_PATH/run"'
