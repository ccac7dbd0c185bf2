//! The metrics of a service's processes, as their MBeans would show them.

use trial_node::Time;

use crate::ServiceNode;

/// The JMX exporters inside some of a service's processes. Prometheus scrapes each as a target of its own.
#[derive(Clone, Debug)]
pub struct JmxExporter {
    /// Strimzi's name for such processes, such as `connect`. It gives the job, the pods and the containers their names.
    pub component: &'static str,
    /// The hosts that have one.
    pub hosts: Vec<String>,
    /// Reads all attributes of a node.
    pub read: ReadBeans,
}

/// A function that hands each attribute of a node to its last argument.
pub type ReadBeans = fn(&ServiceNode, Time, &mut dyn FnMut(Reading<'_>));

/// One attribute of one MBean. It is exported if the catalog of `trial-monitoring` has a metric for it.
#[derive(Clone, Copy, Debug)]
pub struct Reading<'a> {
    /// The MBean's property `type`.
    pub kind: &'static str,
    /// Its other properties, in Kafka's order.
    pub tags: &'a [(&'static str, &'a str)],
    /// The attribute's name.
    pub attribute: &'static str,
    /// Its value.
    pub value: ReadingValue<'a>,
}

/// The value of an attribute.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum ReadingValue<'a> {
    /// A count or a measure.
    Number(f64),
    /// A state, which exporters turn into a label.
    Text(&'a str),
}
