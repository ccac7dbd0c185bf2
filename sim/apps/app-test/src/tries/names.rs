//! The names that `--skip` can take, whichever test cases an application gets.

use trial_text::nearest;
use trial_wire::api::APIS;

use super::selects;
use crate::TestPlan;
use crate::chain::Step;

/// The test cases whose names are no step of a chain.
const PLAIN: &str = "no-faults scenario kill-in-first-batch kill-while-processing kill-while-refused restart-when-idle \
    join-under-load refuse-writes resend broker-isolate:leader broker-kill:share-coordinator broker-rolling-restart late-answers \
    lost-answers failed-answers topic-unknown backlog slow-threads output-held-up";
/// Those that end in a request or in a kind of write.
const TARGETED: &str =
    "kill-before kill-after pause-before pause-after zombie-before zombie-after join-during";
const WRITES: [&str; 3] = ["database", "http", "file"];

/// Returns a warning for each word of `--skip` that leaves out nothing for any application. A name that only this
/// application lacks gets none, since one settings file may serve many versions of it.
pub fn skip_warnings(plan: &TestPlan) -> Vec<String> {
    if plan.selection.skip.is_empty() {
        return Vec::new();
    }

    let names = every_name();
    let mut warnings = Vec::new();
    for word in &plan.selection.skip {
        if is_known(plan, &names, word) {
            continue;
        }
        let starts = names.iter().filter_map(|name| name.split([':', '-']).next());
        let kinds = names.iter().filter_map(|name| name.split(':').next());
        let advice = match nearest(word, starts.chain(kinds).chain(names.iter().map(String::as_str))) {
            Some(name) => format!("did you mean {name}?"),
            None => "--list prints the names".to_owned(),
        };
        warnings
            .push(format!("--skip {word} leaves nothing out, because no test case has that name; {advice}"));
    }
    warnings
}

fn is_known(plan: &TestPlan, names: &[String], word: &str) -> bool {
    // The errors and times of steps are too many to list.
    if word.parse::<Step>().is_ok_and(|step| selects(word, &step.to_string())) {
        return true;
    }
    (0..plan.apps.len()).any(|app| {
        let prefix = plan.name_among_others(app).map(|name| format!("{name}/")).unwrap_or_default();
        names.iter().any(|name| selects(word, &format!("{prefix}{name}")))
    })
}

fn every_name() -> Vec<String> {
    let mut names = Vec::from_iter(PLAIN.split(' ').map(str::to_owned));
    for start in TARGETED.split(' ') {
        let targets = APIS.iter().map(|api| api.key.name()).chain(WRITES);
        names.extend(targets.map(|target| format!("{start}:{target}")));
    }
    names.extend(Step::every_kind().iter().map(Step::to_string));
    names
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::timeline::State;

    fn warnings(words: &[&str]) -> Vec<String> {
        let mut plan = State::new(&[]).plan;
        plan.selection.skip = words.iter().map(ToString::to_string).collect();
        skip_warnings(&plan)
    }

    #[test]
    fn every_name_in_the_manual_is_known() {
        let manual = include_str!("../../../../../docs/how-to/test-your-application.md");
        let table = manual.lines().skip_while(|line| !line.ends_with("| Exposes, for example |")).skip(2);
        let cells = table.map_while(|row| row.split('|').nth(1));
        let names = Vec::from_iter(cells.flat_map(|cell| cell.split('`').skip(1).step_by(2)));
        assert!(names.len() > 30);

        for name in names {
            let name = name.replace("API", "EndTxn").replace("KIND", "file").replace("ROLE", "leader");
            assert_eq!(warnings(&[&name]), [""; 0]);
        }
        assert_eq!(warnings(&["gaps", "Broker", "error:Produce:NOT_LEADER_OR_FOLLOWER", "kill:5s"]), [""; 0]);
    }

    #[test]
    fn an_unknown_name_gets_a_warning_with_the_nearest() {
        for (word, advice) in [
            ("zombies", "did you mean zombie?"),
            ("kill-after:EndTx", "did you mean kill-after:EndTxn?"),
            ("other-app/everything", "--list prints the names"),
        ] {
            let said = warnings(&["kill", word]);
            assert!(said.len() == 1 && said[0].ends_with(advice), "{said:?}");
        }
    }
}
