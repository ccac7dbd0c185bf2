# Lets a check do only a part of its cases. With TRIAL_PART=core it does those that the core's binary can, and with TRIAL_PART=rest the others.
# Sourced in the root of the checkout. TRIAL_CORE names that binary (target/release/trial-core).

is_wanted() { # core|rest
  [ "${TRIAL_PART:-$1}" = "$1" ]
}

# The binary itself says whether it needs more, so no list of scenarios can go stale.
is_wanted_scenario() { # NAME|FILE
  [ -n "${TRIAL_PART:-}" ] || return 0
  local code=0
  TRIAL_LAUNCHER='' "${TRIAL_CORE:-target/release/trial-core}" check "$1" >/dev/null 2>&1 || code=$?
  case $code in
    0 | 2) is_wanted core ;;
    3) is_wanted rest ;;
    *) echo "error: the core's binary ended with $code on $1; scripts/build core builds it" >&2; exit 255 ;;
  esac
}
export -f is_wanted is_wanted_scenario
