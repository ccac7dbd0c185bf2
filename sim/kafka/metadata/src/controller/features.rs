//! Updates finalized feature levels (KIP-584, KIP-778; `FeatureControlManager` in Kafka's source).

use trial_wire::messages::update_features_request::FeatureUpdateKey;
use trial_wire::messages::update_features_response::UpdatableFeatureResult;
use trial_wire::messages::{UpdateFeaturesRequest, UpdateFeaturesResponse};
use trial_wire::{ErrorCode, StrBytes};

use super::eligible::activation_records;
use super::{ApiError, ControllerResult, QuorumController};
use crate::feature::{
    ELIGIBLE_LEADER_REPLICAS_VERSION_FEATURE, KRAFT_VERSION_FEATURE, METADATA_VERSION_FEATURE,
    RECORD_CHANGES, features,
};
use crate::record::MetadataRecord;

/// `FeatureUpdate.UpgradeType` on the wire.
const UPGRADE: i8 = 1;
const SAFE_DOWNGRADE: i8 = 2;
const UNSAFE_DOWNGRADE: i8 = 3;

/// Versions up to 1 return a result per feature. Version 0 has a downgrade flag instead of an upgrade type.
const PER_FEATURE_VERSION: i16 = 1;
const FLAG_VERSION: i16 = 0;

impl QuorumController {
    /// Handles UpdateFeatures at API version `version`. The update is atomic.
    pub fn update_features(
        &self,
        request: &UpdateFeaturesRequest,
        version: i16,
    ) -> ControllerResult<UpdateFeaturesResponse> {
        let mut records = Vec::with_capacity(request.feature_updates.len());
        for update in &request.feature_updates {
            let upgrade_type = match version {
                FLAG_VERSION if update.allow_downgrade => SAFE_DOWNGRADE,
                FLAG_VERSION => UPGRADE,
                _ => update.upgrade_type,
            };
            match self.update_feature(update, upgrade_type) {
                Ok(record) => records.push(record),
                Err(error) => {
                    let code = error.code();
                    let message = format!(
                        "The update failed for all features since the following feature had an error: {}",
                        error.message.unwrap_or_default()
                    );
                    return ControllerResult::answer(
                        UpdateFeaturesResponse::default()
                            .with_error_code(code)
                            .with_error_message(Some(StrBytes::from(message))),
                    );
                }
            }
        }

        let turns_on = |record: &MetadataRecord| {
            matches!(record, MetadataRecord::FeatureLevel { name, level: 1.. }
                if name.as_str() == ELIGIBLE_LEADER_REPLICAS_VERSION_FEATURE)
        };
        if !self.tracks_eligible_leaders() && records.iter().any(turns_on) {
            records.extend(activation_records(&self.config, &self.image));
        }

        let mut response = UpdateFeaturesResponse::default();
        if version <= PER_FEATURE_VERSION {
            let updated = request
                .feature_updates
                .iter()
                .map(|update| UpdatableFeatureResult::default().with_feature(update.feature.clone()));
            response = response.with_results(updated.collect());
        }

        if request.validate_only {
            records.clear();
        }
        ControllerResult::atomic(records, response)
    }

    fn update_feature(
        &self,
        update: &FeatureUpdateKey,
        upgrade_type: i8,
    ) -> Result<MetadataRecord, ApiError> {
        let name = &update.feature;
        let level = update.max_version_level;
        let refuse = |why: String| {
            let what = format!("Invalid update version {level} for feature {name}. {why}");
            Err(ApiError::new(ErrorCode::InvalidUpdateVersion, what))
        };

        if !(UPGRADE..=UNSAFE_DOWNGRADE).contains(&upgrade_type) {
            return refuse("The controller does not support the given upgrade type.".to_owned());
        }
        if level < 0 {
            return refuse("A feature version cannot be less than 0.".to_owned());
        }

        let behavior = self.config.static_config.behavior;
        let id = self.config.node_id;
        let known = match features(behavior).find(|feature| feature.name == name.as_str()) {
            Some(known) if (known.min..=known.max).contains(&level) => known,
            Some(known) if known.max > 0 => {
                return refuse(format!(
                    "Local controller {id} only supports versions {}-{}",
                    known.min, known.max
                ));
            }
            None if level == 0 => {
                return refuse(format!("Feature {name} not found."));
            }
            _ => return refuse(format!("Local controller {id} does not support this feature.")),
        };

        for broker in self.image.brokers().values() {
            let supported = broker.features.iter().find(|feature| feature.name == *name);
            let (min, max) = supported.map_or((0, 0), |f| (f.min_supported_version, f.max_supported_version));
            if level != 0 && !(min..=max).contains(&level) {
                return refuse(format!("Broker {} only supports versions {min}-{max}", broker.broker_id));
            }
        }

        let current = self.image.features().get(name).copied().unwrap_or(0);
        if level < current && upgrade_type == UPGRADE {
            return refuse(
                "Can't downgrade the version of this feature without setting the upgrade type to either safe or \
                 unsafe downgrade."
                    .to_owned(),
            );
        }
        if level > current && upgrade_type != UPGRADE {
            return refuse("Can't downgrade to a newer version.".to_owned());
        }
        if level < current && known.name == KRAFT_VERSION_FEATURE {
            return refuse("Can't downgrade the version of this feature.".to_owned());
        }
        let undoes_change = RECORD_CHANGES.iter().any(|change| level < *change && *change <= current);
        if undoes_change && known.name == METADATA_VERSION_FEATURE {
            let why = match upgrade_type {
                UNSAFE_DOWNGRADE => "Unsafe metadata downgrade is not supported in this version.",
                _ => {
                    "Refusing to perform the requested downgrade because it might delete metadata information."
                }
            };
            return Err(ApiError::new(
                ErrorCode::InvalidUpdateVersion,
                format!("Invalid metadata.version {level}. {why}"),
            ));
        }

        Ok(MetadataRecord::FeatureLevel { name: name.clone(), level })
    }
}
